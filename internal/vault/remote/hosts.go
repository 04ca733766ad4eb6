package remote

import (
	"context"
	"sync"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/host/transport"
)

// maxOutage is the longest time for which a host is assumed to be down without being tried again.
const maxOutage = time.Minute

// network is how one invocation reaches the hosts. It remembers those that are down, so that not
// every request waits for the same timeout.
type network struct {
	transport func(cluster.Host) (transport.Transport, error)
	outages   sync.Map // route → outage
}

// route identifies a host by more than its name, which a standby's host may have too.
type route struct{ name, address, agent string }

func routeTo(h cluster.Host) route { return route{h.Name, h.Address, h.Agent} }

type outage struct {
	cause error
	until time.Time
}

type contextKey struct{}

// WithTransports returns a context in which targets reach their hosts through transportTo, which
// must be safe for concurrent use.
func WithTransports(ctx context.Context, transportTo func(cluster.Host) (transport.Transport, error)) context.Context {
	return context.WithValue(ctx, contextKey{}, &network{transport: transportTo})
}

// Observed tells the targets which hosts an observation could not reach. Requests to those hosts
// fail at once, for a minute or until another observation reaches them.
func Observed(ctx context.Context, facts cluster.Facts) {
	n, ok := ctx.Value(contextKey{}).(*network)
	if !ok {
		return
	}
	for _, seen := range facts.Hosts {
		if h, _ := facts.Config.Host(seen.Name); seen.Reached.OK {
			n.outages.Delete(routeTo(h))
		} else {
			n.outages.Store(routeTo(h), outage{seen.Reached.Explain().Err(), time.Now().Add(maxOutage)})
		}
	}
}

// startSession runs a command on a host, unless the host is known to be down.
func startSession(ctx context.Context, h cluster.Host, args ...string) (transport.Stream, error) {
	n, ok := ctx.Value(contextKey{}).(*network)
	if !ok {
		return nil, i18n.Errorf("this command cannot use a directory on host %s", h.Name)
	}
	stored, _ := n.outages.Load(routeTo(h))
	if o, _ := stored.(outage); time.Now().Before(o.until) {
		return nil, o.cause
	}
	t, err := n.transport(h)
	if err != nil {
		return nil, i18n.Errorf("host %s: %w", h.Name, err)
	}
	began := time.Now()
	s, err := t.Start(ctx, args...)
	// A quick failure, as while an agent restarts, costs nothing to repeat.
	if took := time.Since(began); err != nil && ctx.Err() == nil && took > time.Second {
		n.outages.Store(routeTo(h), outage{err, time.Now().Add(min(3*took, maxOutage))})
	}
	return s, err
}
