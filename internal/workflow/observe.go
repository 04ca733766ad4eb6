package workflow

import (
	"cmp"
	"context"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/timelimit"
	"github.com/salvor-project/salvor/internal/config/discover"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/observe"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/rpc"
)

// DefaultTimeout is the default time limit for a whole observation.
const DefaultTimeout = 20 * time.Second

// progressDelay is how long an operation may take before a progress message is printed.
const progressDelay = 1500 * time.Millisecond

// Observation holds the facts about a cluster and their diagnosis.
type Observation struct {
	Facts     cluster.Facts
	Diagnosis diagnose.Diagnosis
	// StagedAt is the HOST:PATH to which the source was copied, or "" if it was not copied.
	StagedAt string
	// Takeover is set if a standby is taking over.
	Takeover *plan.Takeover

	// vaultRevision is the highest revision that Diagnose found in the vault. A rebuild must start above it.
	vaultRevision int64
}

// Observe observes the hosts and diagnoses the result. It does not consult the vault.
func Observe(ctx context.Context, f *rpc.Fleet, budget time.Duration, hashes observe.Hashes) Observation {
	facts := f.Observe(ctx, time.Now(), budget, hashes)
	return Observation{Facts: facts, Diagnosis: diagnose.Diagnose(facts)}
}

// Diagnose observes and diagnoses a cluster within the timeout. Unlike Observe, it prints a progress
// message if that takes long, replaces assumptions in salvor.yaml with what the hosts report, and
// lists the vault's backups if the members may lack data. It also reads the staged files.
func (w *Workflow) Diagnose(ctx context.Context, f *rpc.Fleet, staged ...cluster.StagedFile) Observation {
	if f.Config.Managed != nil { // it has no hosts to survey and no data to compare with the vault
		return w.ObserveWithIdentity(ctx, f)
	}
	g := &gathering{w: w, fleet: f, staged: staged}
	_ = g.gather(ctx) // only the needs of a plan can fail
	s := g.observation()
	s.vaultRevision = g.revisionInVault()
	return s
}

// ObserveTimeout returns the time limit for an observation.
func (w *Workflow) ObserveTimeout() time.Duration {
	return cmp.Or(max(w.Timeout, 0), DefaultTimeout)
}

// correctAssumptions surveys the hosts whose settings salvor.yaml only assumes and that are now
// reachable. It returns the configuration with their actual settings.
func (w *Workflow) correctAssumptions(ctx context.Context, f *rpc.Fleet, seen cluster.Facts) (cfg cluster.Config, corrected bool) {
	cfg = f.Config
	for _, h := range f.Config.Hosts {
		if facts, ok := seen.Host(h.Name); !h.Assumed || !ok || !facts.Reached.OK {
			continue
		}
		machine, err := f.Host(h.Name)
		if err != nil {
			continue
		}
		surveyCtx, cancel := timelimit.WithTimeout(ctx, SurveyTimeout)
		found, err := machine.Survey(surveyCtx, discover.Options{Survey: true, StateDir: h.StateDir})
		cancel()
		next, known := discover.Correct(cfg, h.Name, found)
		if err == nil && !known {
			err = i18n.Errorf("the host has no member with the expected peer URLs")
		}
		if err != nil {
			w.Progress.Print("%s is reachable, but its settings are still assumed from salvor.yaml: %s", h.Name, err)
			continue
		}
		cfg, corrected = next, true
		w.Progress.Print("%s is reachable: using its actual settings instead of those assumed in salvor.yaml; run `salvor setup init` to save them", h.Name)
	}
	return cfg, corrected
}

// SurveyTimeout is how long it may take to connect to a host and discover what runs on it. The
// salvor binary may have to be uploaded first.
const SurveyTimeout = 60 * time.Second
