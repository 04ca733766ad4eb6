package action

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/etcd"
	"github.com/salvor-project/salvor/internal/host/node"
)

// KindUpdateMember is the Kind of UpdateMember.
const KindUpdateMember Kind = "update-member"

// UpdateMember changes the peer URLs of a member in the member list of a running cluster.
type UpdateMember struct {
	ID       cluster.ID `json:"id"`
	Name     string     `json:"name"`
	PeerURLs []string   `json:"peerURLs"`
	// Before are the member's previous peer URLs.
	Before []string `json:"before"`
}

// Kind implements Action.
func (UpdateMember) Kind() Kind { return KindUpdateMember }

// Risk implements Action.
func (UpdateMember) Risk() Risk { return RiskLow }

// Traits implements Action.
func (UpdateMember) Traits() Traits { return Traits{ChangesCluster: true} }

// Text implements Action.
func (a UpdateMember) Text() i18n.Text {
	return i18n.New("action.update-member",
		"Change the peer URL of %s in the member list from %s to %s", a.Name, strings.Join(a.Before, ","), strings.Join(a.PeerURLs, ","))
}

func (a UpdateMember) undo() []Action {
	return []Action{UpdateMember{ID: a.ID, Name: a.Name, PeerURLs: a.Before, Before: a.PeerURLs}}
}

// electionTimeout is how long members that were just started may take to elect a leader.
const electionTimeout = time.Minute

// findInQuorum returns a client URL whose quorum lists the member, and whether the list has the
// new peer URLs. It matches by ID, because every member's URLs may have changed.
func (a UpdateMember) findInQuorum(ctx context.Context, env Env) (url string, updated bool, err error) {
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
func (a UpdateMember) done(ctx context.Context, env Env) (State, any, error) {
	_, updated, _ := a.findInQuorum(ctx, env)
	return stateOf(updated), nil, nil
}

func (a UpdateMember) do(ctx context.Context, env Env, _ Progress) (any, error) {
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
