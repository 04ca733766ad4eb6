package etcd

import (
	"context"
	"errors"
	"net"
	"slices"
	"syscall"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/endpoint"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/wait"
)

// peerCheckInterval is how often the peers are checked while a linearizable read is pending.
const peerCheckInterval = 100 * time.Millisecond

// hasQuorum is Linearizable, but stops waiting once the member cannot elect a leader.
func (c *Client) hasQuorum(ctx context.Context) cluster.Known[bool] {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	peersDown := i18n.Errorf("too many of its peers refuse connections to elect a leader")
	go func() {
		for wait.Sleep(ctx, peerCheckInterval) == nil {
			if s, err := c.Status(ctx); err != nil || s.Leader != 0 || s.Learner {
				continue
			}
			// Ask only once: a running peer logs each connection that sends nothing.
			if members, err := c.Members(ctx); err == nil && tooManyRefuse(ctx, members) {
				cancel(peersDown)
			}
			return
		}
	}()
	quorum := c.Linearizable(ctx)
	if quorum.OK && !quorum.Value && errors.Is(context.Cause(ctx), peersDown) {
		return knownWithCause(false, peersDown)
	}
	return quorum
}

// tooManyRefuse reports whether a majority of the voting members refuses peer connections.
func tooManyRefuse(ctx context.Context, members []cluster.MemberEntry) bool {
	voters := slices.DeleteFunc(slices.Clone(members), func(m cluster.MemberEntry) bool { return m.Learner })
	refusing := 0
	for _, refuses := range wait.Parallel(voters, func(m cluster.MemberEntry) bool { return allRefuse(ctx, m.PeerURLs) }) {
		if refuses {
			refusing++
		}
	}
	return refusing > len(voters)/2
}

// allRefuse reports whether nothing listens at any of the URLs. A timeout does not prove that.
func allRefuse(ctx context.Context, urls []string) bool {
	for _, u := range urls {
		e, err := endpoint.Parse(u)
		if err != nil {
			return false
		}
		conn, err := (&net.Dialer{}).DialContext(ctx, e.Network, e.Address)
		if err == nil {
			_ = conn.Close()
		}
		if !errors.Is(err, syscall.ECONNREFUSED) {
			return false
		}
	}
	return len(urls) > 0
}
