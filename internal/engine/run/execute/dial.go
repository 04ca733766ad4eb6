package execute

import (
	"context"
	"errors"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/etcd"
)

func (env Env) dial(ctx context.Context, name string) (*etcd.Client, error) {
	m, err := env.member(name)
	if err != nil {
		return nil, err
	}
	return etcd.DialMember(ctx, m, env.Config.Client)
}

// dialQuorum returns a client through which the cluster can be changed, and the quorum's member list.
// It tries the named member first, and then the other configured members. Their member list must
// include the named member, so that a member that came back as a separate cluster is not mistaken for
// the real one. It retries for a few seconds, in case an election is in progress.
func (env Env) dialQuorum(ctx context.Context, through string) (c *etcd.Client, list []cluster.MemberEntry, err error) {
	named, err := env.member(through)
	if err != nil {
		return nil, nil, err
	}
	candidates := []cluster.Member{named}
	for _, m := range env.Config.Members {
		if m.Name != through {
			candidates = append(candidates, m)
		}
	}
	var errs []error
	for range wait.UpTo(ctx, leaderTimeout, 250*time.Millisecond) {
		errs = nil
		for _, m := range candidates {
			c, list, err := env.quorumThrough(ctx, m, named)
			if err == nil {
				return c, list, nil
			}
			errs = append(errs, i18n.Errorf("%s: %w", m.Name, err))
		}
	}
	return nil, nil, i18n.Errorf("connect to the cluster of %s: %w", through, errors.Join(errs...))
}

const leaderTimeout = 10 * time.Second

// quorumThrough connects to m, and returns the client and the member list if that includes named.
func (env Env) quorumThrough(ctx context.Context, m, named cluster.Member) (*etcd.Client, []cluster.MemberEntry, error) {
	c, err := etcd.DialMember(ctx, m, env.Config.Client)
	if err != nil {
		return nil, nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	list, err := c.MemberList(ctx)
	if err == nil {
		// A restore with only --data-dir lists a cluster's sole member under etcdutl's default URL.
		sole := len(list) == 1 && len(env.Config.Members) == 1
		if _, ok := etcd.ByPeerURLs(list, named.PeerURLs); !ok && !sole {
			err = i18n.Errorf("its cluster has no member %s", named.Name)
		}
	}
	if err != nil {
		return nil, nil, errors.Join(err, c.Close())
	}
	return c, list, nil
}
