package workflow

import (
	"cmp"
	"context"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/observe"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/rpc"
)

// DefaultTimeout is the default time limit for a whole observation.
const DefaultTimeout = 20 * time.Second

// ProgressDelay is how long an operation may take before a progress message is printed.
const ProgressDelay = 1500 * time.Millisecond

// Observation holds the facts about a cluster and their diagnosis.
type Observation struct {
	Facts     cluster.Facts
	Diagnosis diagnose.Diagnosis
	// StagedAt is the HOST:PATH to which the source was copied, or "" if it was not copied.
	StagedAt string
	// Takeover is set if a standby is taking over.
	Takeover *plan.Takeover
	// VaultRevision is the highest revision that was found in the vault. A rebuild must start above it.
	VaultRevision int64
}

// WithLeftBehind returns the observation with the result of a comparison with the vault.
func (o Observation) WithLeftBehind(left cluster.Known[[]cluster.LeftHistory]) Observation {
	if len(left.Value) > 0 || left.Why != "" {
		o.Facts.LeftBehind = left
		o.Diagnosis = diagnose.Diagnose(o.Facts)
	}
	return o
}

// Observe observes the hosts and diagnoses the result. It does not consult the vault.
func Observe(ctx context.Context, f *rpc.Fleet, budget time.Duration, hashes observe.Hashes) Observation {
	facts := f.Observe(ctx, time.Now(), budget, hashes)
	return Observation{Facts: facts, Diagnosis: diagnose.Diagnose(facts)}
}

// ObserveTimeout returns the time limit for an observation.
func (w *Workflow) ObserveTimeout() time.Duration {
	return cmp.Or(max(w.Timeout, 0), DefaultTimeout)
}

// SurveyTimeout is how long it may take to connect to a host and discover what runs on it. The
// salvor binary may have to be uploaded first.
const SurveyTimeout = 60 * time.Second
