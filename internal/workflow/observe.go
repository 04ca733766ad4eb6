package workflow

import (
	"cmp"
	"context"
	"time"

	"github.com/salvor-project/salvor/internal/backup/pitr"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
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
	// StagedTime is when the data in that copy was saved. It is zero if the copy records that itself.
	StagedTime time.Time
	// Rewind is true if the operator asked to go back to an earlier point in time.
	Rewind bool
	// Takeover is set if a standby is taking over.
	Takeover *plan.Takeover

	// readableLog is the replayed log, if damage made it stop before the listed end.
	readableLog *pitr.Image
	// warnings are added to the plan.
	warnings []i18n.Text
}

// Observe observes the hosts and diagnoses the result. It does not consult the vault.
func Observe(ctx context.Context, f *rpc.Fleet, budget time.Duration, hashes observe.Hashes) Observation {
	facts := f.Observe(ctx, time.Now(), budget, hashes)
	return Observation{Facts: facts, Diagnosis: diagnose.Diagnose(facts)}
}

// Diagnose observes and diagnoses a cluster within the timeout. Unlike Observe, it prints a progress
// message if that takes long, replaces assumptions in salvor.yaml with what the hosts report, and
// lists the vault's backups if the members may lack data.
func (w *Workflow) Diagnose(ctx context.Context, f *rpc.Fleet) Observation {
	if f.Config.Managed != nil { // it has no hosts to survey and no data to compare with the vault
		return w.ObserveWithIdentity(ctx, f)
	}
	return w.diagnoseAgain(ctx, f, Observation{})
}

// diagnoseAgain is Diagnose with an observation from shortly before. If the same cluster still needs
// a backup, that observation's list of backups is reused.
func (w *Workflow) diagnoseAgain(ctx context.Context, f *rpc.Fleet, before Observation) Observation {
	budget := w.ObserveTimeout()
	notice := time.AfterFunc(progressDelay, func() {
		if isFirst := before.Facts.At.IsZero(); isFirst {
			w.Progress.Print("observing %s for up to %s …", i18n.Plural(len(f.Hosts()), "%d host", "%d hosts"), budget)
		}
	})
	defer notice.Stop()
	facts, listed := w.observeWithVault(ctx, f, w.Hashes)
	defer listed.close()
	if cfg, corrected := w.correctAssumptions(ctx, f, facts); corrected {
		f.Config, listed.cfg = cfg, cfg
		facts = f.Observe(ctx, time.Now(), budget, w.Hashes)
	}
	facts.Identity = listed.identity()
	facts.SetOrigins(f.Config.ReplayedByName())
	s := Observation{Facts: facts, Diagnosis: diagnose.Diagnose(facts)}
	if before.Facts.Backups.OK && needsBackup(before) && needsBackup(s) && cluster.Equal(before.Diagnosis.ClusterID, s.Diagnosis.ClusterID) {
		s.Facts.Backups, s.Facts.BackupsDown, s.Facts.Identity = before.Facts.Backups, before.Facts.BackupsDown, before.Facts.Identity
		s.Diagnosis = diagnose.Diagnose(s.Facts)
	} else {
		s = listed.withBackups(ctx, f, s, budget)
	}
	return w.withUploaded(ctx, f, s)
}

// needsBackup reports whether the cluster's data is neither being served nor on the members' disks.
func needsBackup(s Observation) bool {
	return s.Diagnosis.Level.Data == diagnose.D2 || s.Diagnosis.Level.Data == diagnose.D3 || s.Diagnosis.Replaced()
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
		surveyCtx, cancel := context.WithTimeout(ctx, SurveyTimeout)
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
		w.Progress.Print("%s is reachable: using its actual settings instead of those assumed in salvor.yaml; run `salvor init` to save them", h.Name)
	}
	return cfg, corrected
}

// SurveyTimeout is how long it may take to connect to a host and discover what runs on it. The
// salvor binary may have to be uploaded first.
const SurveyTimeout = 60 * time.Second
