package execute

import (
	"context"
	"errors"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/etcd"
	"github.com/salvor-project/salvor/internal/host/node"
)

// electionTimeout is how long members that were just started may take to elect a leader.
const electionTimeout = time.Minute

type updateMember struct{ action.UpdateMember }

// findInQuorum returns a client URL whose quorum lists the member, and whether the list has the
// new peer URLs. It matches by ID, because every member's URLs may have changed.
func (a updateMember) findInQuorum(ctx context.Context, env Env) (url string, updated bool, err error) {
	for _, m := range env.Config.Members {
		if why := node.CheckAddress(ctx, m); why != nil {
			err = errors.Join(err, why)
			continue
		}
		for _, url := range m.ClientURLs {
			list, why := env.memberListAt(ctx, url)
			if why == nil && hasID(list, a.ID) {
				e, ok := etcd.ByPeerURLs(list, a.PeerURLs)
				return url, ok && e.ID == a.ID, nil
			}
			err = errors.Join(err, why)
		}
	}
	return "", false, errors.Join(i18n.Errorf("find a quorum that lists member %s", a.ID), err)
}

// done returns No if there is no quorum, because do waits for one.
func (a updateMember) done(ctx context.Context, env Env) (action.State, any, error) {
	_, updated, _ := a.findInQuorum(ctx, env)
	return stateOf(updated), nil, nil
}

func (a updateMember) do(ctx context.Context, env Env, _ Progress) (any, error) {
	return nil, retry(ctx, electionTimeout, func(ctx context.Context) error {
		url, updated, err := a.findInQuorum(ctx, env)
		if err != nil || updated {
			return err
		}
		c, err := etcd.Dial(ctx, []string{url}, env.Config.Client)
		if err != nil {
			return err
		}
		defer c.Close()
		return c.UpdateMember(ctx, a.ID, a.PeerURLs)
	})
}
