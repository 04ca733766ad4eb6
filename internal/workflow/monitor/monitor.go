// Package monitor keeps a diagnosis up to date without disturbing the cluster.
//
// An observation reads the whole db of a stopped member under a shared lock, for which a starting
// etcd has to wait. So nothing is observed while a case runs, and slow observations are repeated
// less often.
package monitor

import (
	"context"
	"sync"
	"time"

	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/engine/observe"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/workflow"
)

// Status is what is known about a cluster.
type Status struct {
	// Observation is the last one. While a case runs, it is from before that case, or the zero value.
	workflow.Observation
	// Case is the most recently active case, if there was one in the last day.
	Case Case

	due time.Time
}

// Update returns the status that follows last, which may be the zero value. It contacts the hosts
// only if an observation is due or a case has ended, so it can be called every second.
func Update(ctx context.Context, w *workflow.Workflow, last Status) (Status, error) {
	cfg, err := w.Config()
	if err != nil {
		return Status{}, err
	}
	local := localCase(w.Cases, cfg)
	if local.Running {
		return Status{Observation: last.Observation, Case: local}, nil
	}
	if time.Now().Before(last.due) && !local.Active.After(last.Case.Active) {
		return last, nil
	}
	fleet, err := w.Fleet(cfg)
	if err != nil {
		return Status{}, err
	}
	defer fleet.Close()
	s := Status{Observation: last.Observation, Case: latest(local, mirroredCase(ctx, fleet))}
	began := time.Now()
	if !s.Case.Running {
		observation, started := diagnoseUntilCase(ctx, *w, fleet)
		if started.Running {
			return Status{Observation: last.Observation, Case: started}, nil
		}
		s.Observation = observation
	}
	s.due = time.Now().Add(pause(time.Since(began), len(cfg.Hosts)))
	return s, ctx.Err()
}

// pause returns the time between two observations. On average, it allows five logins a second.
func pause(took time.Duration, hosts int) time.Duration {
	return max(10*time.Second, min(4*took, time.Minute), time.Duration(hosts)*time.Second/5)
}

// diagnoseUntilCase diagnoses without hashes, which stall writes. If a case starts on this machine,
// it gives up and returns that case.
func diagnoseUntilCase(ctx context.Context, w workflow.Workflow, fleet *rpc.Fleet) (o workflow.Observation, started Case) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	w.Hashes = observe.HashNone
	cfg := fleet.Config // Diagnose may replace it
	var watcher sync.WaitGroup
	watcher.Go(func() {
		for range wait.Every(ctx, time.Second/2) {
			if started = localCase(w.Cases, cfg); started.Running {
				cancel()
				return
			}
		}
	})
	o = w.Diagnose(ctx, fleet)
	cancel()
	watcher.Wait()
	return o, started
}
