package cases

import (
	"cmp"
	"context"
	"os"
	"path/filepath"
	"time"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/config"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/observe"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/workflow"
	"github.com/salvor-project/salvor/internal/workflow/standby"
)

// CheckResumable refuses a case that was rolled back, or that cannot run later than it was planned.
// The run itself checks that the data is still what the case saw or wrote.
func CheckResumable(ctx context.Context, fleet *rpc.Fleet, caseDir casefile.Directory, p plan.Plan) error {
	if by := rolledBackBy(ctx, fleet, caseDir); by != "" {
		return i18n.WithHint(i18n.Errorf("%w: it was rolled back by case %s", workflow.ErrClosed, by), "`salvor diagnose` shows what the cluster needs now")
	}
	return CheckDeferred(p)
}

// rolledBackBy returns the name of a finished rollback of a case, or "". It checks the local
// cases and the mirrors on the hosts.
func rolledBackBy(ctx context.Context, fleet *rpc.Fleet, caseDir casefile.Directory) string {
	name, parent := caseDir.Name(), filepath.Dir(caseDir.Dir)
	here, _ := os.ReadDir(parent) // the mirrors are checked anyway
	for _, e := range here {
		if cluster.IsRollbackOf(e.Name(), name) {
			if entries, err := casefile.ReadJournal(filepath.Join(parent, e.Name(), casefile.JournalFile)); err == nil && casefile.Ended(entries) {
				return e.Name()
			}
		}
	}
	return cmp.Or(wait.Parallel(fleet.Hosts(), func(h *rpc.Host) string { return rolledBackOn(ctx, h, name) })...)
}

func rolledBackOn(ctx context.Context, h *rpc.Host, name string) string {
	client, all, _ := listMirrors(ctx, h) // an unreachable host has nothing to add
	for _, c := range all {
		if !cluster.IsRollbackOf(c.Case, name) {
			continue
		}
		if b, err := client.GetCase(ctx, c.Case, casefile.JournalFile); err == nil {
			if entries, err := casefile.ParseJournal(b); err == nil && casefile.Ended(entries) {
				return c.Case
			}
		}
	}
	return ""
}

// CheckDeferred refuses a plan that is not safe to run later than it was made: a task that depends
// on a fresh observation, or a takeover whose fence has been lifted.
func CheckDeferred(p plan.Plan) error {
	if !p.Task.Resumable() {
		return i18n.WithHint(workflow.ErrClosed, "%s", p.Task.Advice(p.Case))
	}
	if !p.TakesOver() {
		return nil
	}
	primary, err := config.Load(backup.Expand(p.Config.Standby.Of))
	if err != nil {
		return err
	}
	if state, err := standby.DirOf(p.Config.LocalHost(), primary.Cluster).Read(); err != nil || state.Case != p.Case {
		return cmp.Or(err, i18n.WithHint(i18n.Errorf("%w: this host has no record of a fence for it", workflow.ErrClosed), "run `salvor cluster standby` on the host that stores the copy"))
	}
	return nil
}

// CheckVerifiable refuses to compare the cluster with a plan whose data a later case has replaced.
func CheckVerifiable(ctx context.Context, w *workflow.Workflow, fleet *rpc.Fleet, caseDir casefile.Directory, p plan.Plan) error {
	if p.Task != "" {
		return nil
	}
	return checkIsLatest(caseDir, p, fleet.Observe(ctx, time.Now(), w.ObserveTimeout(), observe.HashNone).Cases())
}
