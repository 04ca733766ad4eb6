package workflow

import (
	"context"
	"time"

	"github.com/salvor-project/salvor/internal/backup/pitr"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/config"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/observe"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/rpc"
)

// DefaultBudget is how long an observation may take as a whole.
const DefaultBudget = 20 * time.Second

// silence is how long a look may take before the operator is told what is
// waited for.
const silence = 1500 * time.Millisecond

// Seen is one observation with its answer.
type Seen struct {
	Facts     cluster.Facts
	Diagnosis diagnose.Diagnosis
	// Brought is where a backup of the vault was put, HOST:PATH; empty: none was.
	Brought string
	// BroughtTime is when the data of that copy was saved; zero if the copy itself tells.
	BroughtTime time.Time
	// Rewind tells that it is an earlier moment, which the operator has asked for.
	Rewind bool
	// Takeover is set for that of a standby.
	Takeover *plan.Takeover

	// readableLog is the replayed log, if damage made it stop before the listed end.
	readableLog *pitr.Image
}

// Observe observes and diagnoses, and does nothing else.
func Observe(ctx context.Context, f *rpc.Fleet, budget time.Duration, hashes observe.Hashes) Seen {
	facts := f.Observe(ctx, time.Now(), budget, hashes)
	return Seen{Facts: facts, Diagnosis: diagnose.Diagnose(facts)}
}

// Look observes and diagnoses within the budget. It says so when it takes long, believes
// machines more than what salvor.yaml assumes of them, and asks the vault for its backups
// where the data is not alive.
func (w *Workflow) Look(ctx context.Context, f *rpc.Fleet) Seen {
	return w.lookAfter(ctx, f, Seen{})
}

// lookAfter is Look a moment after another: if the cluster is as dead as it was, the
// backups that were found then are used again.
func (w *Workflow) lookAfter(ctx context.Context, f *rpc.Fleet, before Seen) Seen {
	budget := w.budget()
	notice := time.AfterFunc(silence, func() {
		w.tell("looking at %s, for %s at most …", i18n.Count(len(f.Hosts()), "machine"), budget)
	})
	defer notice.Stop()
	facts, listed := observeWithVault(ctx, f, budget, w.Hashes)
	defer listed.close()
	if cfg, corrected := w.learn(ctx, f, facts); corrected {
		f.Config, listed.cfg = cfg, cfg
		facts = f.Observe(ctx, time.Now(), budget, w.Hashes)
	}
	facts.Identity = w.identityIn(listed)
	s := Seen{Facts: facts, Diagnosis: diagnose.Diagnose(facts)}
	if before.Facts.Backups.OK && onlyBackups(before) && onlyBackups(s) && cluster.Equal(before.Diagnosis.ClusterID, s.Diagnosis.ClusterID) {
		s.Facts.Backups, s.Facts.BackupsDown, s.Facts.Identity = before.Facts.Backups, before.Facts.BackupsDown, before.Facts.Identity
		s.Diagnosis = diagnose.Diagnose(s.Facts)
		return s
	}
	return w.withBackups(ctx, f, listed, s, budget)
}

// onlyBackups tells that the data is neither alive nor on the members' disks.
func onlyBackups(s Seen) bool {
	return s.Diagnosis.Level.Data == diagnose.D2 || s.Diagnosis.Level.Data == diagnose.D3 || s.Diagnosis.Replaced()
}

// budget is how long a look may take.
func (w *Workflow) budget() time.Duration {
	if w.Budget > 0 {
		return w.Budget
	}
	return DefaultBudget
}

// learn asks machines of which the configuration only assumes something, and
// that answer now, for what is really on them.
func (w *Workflow) learn(ctx context.Context, f *rpc.Fleet, seen cluster.Facts) (cfg cluster.Config, corrected bool) {
	cfg = f.Config
	for _, h := range f.Config.Hosts {
		if facts, ok := seen.Host(h.Name); !h.Assumed || !ok || !facts.Reached.OK {
			continue
		}
		machine, err := f.Host(h.Name)
		if err != nil {
			continue
		}
		one, cancel := context.WithTimeout(ctx, SurveyBudget)
		found, err := machine.Survey(one, config.Options{Survey: true, StateDir: h.StateDir})
		cancel()
		next, known := config.Correct(cfg, h.Name, found)
		if err == nil && !known {
			err = i18n.Errorf("no member with its peer URLs is found there")
		}
		if err != nil {
			w.tell("%s answers, but what salvor.yaml assumes of it stands: %s", h.Name, err)
			continue
		}
		cfg, corrected = next, true
		w.tell("%s answers: its own files count now, not what salvor.yaml has assumed of it; `salvor init` writes them down", h.Name)
	}
	return cfg, corrected
}
