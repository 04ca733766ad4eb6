// Package monitor reads a cluster in the background without disturbing it.
//
// An observation reads the whole db of a stopped member under a shared lock, for which a starting
// etcd has to wait. So nothing is observed while a case runs, and slow observations are repeated
// less often.
package monitor

import (
	"context"
	"time"

	"github.com/salvor-project/salvor/internal/workflow"
	"github.com/salvor-project/salvor/internal/workflow/gather"
)

// Status is what is known about a cluster.
type Status struct {
	// Observation is the last one. While a case runs, it is from before that case, or the zero value.
	workflow.Observation
	// Case is the most recently active case, if there was one in the last day.
	Case Case

	due time.Time
}

// Expire makes the next observation due at once.
func (s *Status) Expire() { s.due = time.Time{} }

// Update returns the status that follows last, which may be the zero value. It contacts the hosts
// only if an observation is due, so it can be called every second.
func Update(ctx context.Context, w *workflow.Workflow, last Status) (Status, error) {
	cfg, err := w.Config()
	if err != nil {
		return Status{}, err
	}
	local := localCase(w.Cases, cfg)
	if local.Running {
		return Status{Observation: last.Observation, Case: local}, nil
	}
	if time.Now().Before(last.due) {
		return last, nil
	}
	fleet, err := w.Fleet(cfg)
	if err != nil {
		return Status{}, err
	}
	defer fleet.Close()
	var s Status
	began := time.Now()
	s.Case = yieldToCase(ctx, w.Cases, fleet, func(ctx context.Context) {
		began = time.Now() // waiting for the mirrors puts no load on the cluster
		s.Observation = gather.Diagnose(ctx, withoutHashes(*w), fleet)
	})
	if s.Case.Running {
		s.Observation = last.Observation
	}
	s.due = time.Now().Add(pause(time.Since(began), len(cfg.Hosts)))
	return s, ctx.Err()
}

// pause returns the time between two observations. On average, it allows five logins a second.
func pause(took time.Duration, hosts int) time.Duration {
	return max(10*time.Second, min(4*took, time.Minute), time.Duration(hosts)*time.Second/5)
}
