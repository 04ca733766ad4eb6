// Package survey finds out what runs on a set of hosts and which cluster they hold, for `salvor
// init`.
package survey

import (
	"context"
	"slices"
	"sync"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/config/discover"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/workflow"
)

// Hosts discovers what runs on the given hosts, and then on the other hosts that they refer to.
func Hosts(ctx context.Context, w *workflow.Workflow, next []cluster.Host, o discover.Options) []discover.Surveyed {
	var all []discover.Surveyed
	for len(next) > 0 {
		all = append(all, surveyAll(ctx, w, next, o)...)
		next = discover.Unsurveyed(all)
	}
	return all
}

func surveyAll(ctx context.Context, w *workflow.Workflow, hosts []cluster.Host, o discover.Options) []discover.Surveyed {
	out := make([]discover.Surveyed, len(hosts))
	var wg sync.WaitGroup
	for i, h := range hosts {
		out[i] = discover.Surveyed{Host: h}
		h.Name = h.Address // until the host reports its name
		t, err := w.Transport(h)
		if err != nil {
			out[i].Err = err
			continue
		}
		wg.Go(func() {
			ctx, cancel := context.WithTimeout(ctx, workflow.SurveyTimeout)
			defer cancel()
			machine := rpc.New(h, t, w.Version)
			defer machine.Close()
			out[i].Found, out[i].Err = machine.Survey(ctx, o)
		})
	}
	wg.Wait()
	return out
}

// Identify observes a cluster for `salvor init`. It returns the identity that the members hold,
// and the observation. Hosts that did not respond during discovery are not waited for again.
func Identify(ctx context.Context, w *workflow.Workflow, cfg cluster.Config) (cluster.RecordedIdentity, workflow.Observation, error) {
	cfg.Snapshots, cfg.Hosts = nil, slices.DeleteFunc(slices.Clone(cfg.Hosts), func(h cluster.Host) bool { return h.Assumed })
	fleet, err := w.Fleet(cfg)
	if err != nil {
		return cluster.RecordedIdentity{}, workflow.Observation{}, err
	}
	defer fleet.Close()
	s := w.ObserveWithIdentity(ctx, fleet)
	return selection.FoundIdentity(s.Facts), s, ctx.Err()
}
