package local

import (
	"context"
	"errors"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/observe/probe"
	"github.com/salvor-project/salvor/internal/etcd"
)

// firstLeaderGrace is how long to keep waiting for the client port of a member that never had a leader.
// Only a separate metrics port can show that. If an election is possible, the member is queried again later.
const firstLeaderGrace = 200 * time.Millisecond

var errNoLeaderYet = i18n.Errorf("it does not answer clients, because it has had no leader since it started")

// queryMember returns a member's status. If ctx is canceled with errNoLeaderYet, that is the result.
func (h localHost) queryMember(ctx context.Context, m cluster.Member, tls cluster.TLS) cluster.Known[cluster.LiveMember] {
	ctx, cancel := context.WithTimeout(ctx, probe.LiveTimeout)
	defer cancel()
	live := probe.Fact(ctx, func() cluster.Known[cluster.LiveMember] {
		queried := h.withOldClientURL(ctx, m)
		return withClosedPort(ctx, queried, etcd.Live(ctx, queried, tls, h.cfg.Members...))
	})
	if !live.OK && errors.Is(context.Cause(ctx), errNoLeaderYet) {
		return cluster.WithReason(cluster.ReasonSilent, cluster.From(cluster.LiveMember{}, errNoLeaderYet))
	}
	return live
}
