package rpc

import (
	"context"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/timelimit"
	"github.com/salvor-project/salvor/internal/engine/observe"
)

// ObserveAdded returns facts extended by the hosts that With has added since they were gathered. The
// other hosts are not asked again, so the result keeps its time.
func (f *Fleet) ObserveAdded(ctx context.Context, facts cluster.Facts, timeout time.Duration) cluster.Facts {
	var targets []observe.Target
	for _, h := range f.hosts[len(facts.Hosts):] {
		targets = append(targets, observe.Target{Host: h.Host, Asker: h})
	}
	ctx = timelimit.Share(ctx)
	timed, cancel := timelimit.WithTimeout(ctx, timeout)
	defer cancel()
	added := observe.Gather(ctx, f.Config, targets, facts.At, timeout, observe.HashNone, facts.Hosts...)
	facts.Config, facts.Hosts = f.Config, slices.Concat(facts.Hosts, added.Hosts)
	facts.Outside = slices.Concat(facts.Outside, observe.OutsideNamed(timed, facts))
	return facts
}
