package cases

import (
	"cmp"
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/config"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
	"github.com/salvor-project/salvor/internal/engine/observe"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/workflow"
	"github.com/salvor-project/salvor/internal/workflow/standby"
)

// ErrClosed reports that a case must not continue, because it was rolled back or its cluster
// has recovered without it.
var ErrClosed = i18n.Errorf("this case can no longer be run")

// CheckResumable refuses a case that was rolled back, or whose cluster was recovered by other means.
// Its old plan would stop running members and replace their data.
func CheckResumable(ctx context.Context, w *workflow.Workflow, fleet *rpc.Fleet, caseDir casefile.Directory, p plan.Plan) error {
	if by := rolledBackBy(ctx, fleet, caseDir); by != "" {
		return i18n.WithHint(i18n.Errorf("%w: it was rolled back by case %s", ErrClosed, by), "`salvor diagnose` shows what the cluster needs now")
	}
	if err := CheckDeferred(p); err != nil {
		return err
	}
	if p.Expect.BuiltBy == "" || p.Undoes != "" {
		return nil // the plan builds no new cluster
	}
	entries, err := casefile.ReadJournal(caseDir.Path(casefile.JournalFile))
	if err != nil {
		return err
	}
	var was diagnose.Diagnosis
	_ = caseDir.Read(casefile.DiagnosisFile, &was) // a mirror may lack it
	now := workflow.Observe(ctx, fleet, w.ObserveTimeout(), observe.HashNone).Diagnosis
	// A quorum is serving that this case neither built nor found when it was planned.
	recoveredOtherwise := hasQuorum(now) && now.ClusterID.Value != builtClusterID(p, entries) && (!hasQuorum(was) || was.ClusterID.Value != now.ClusterID.Value)
	if recoveredOtherwise {
		return i18n.WithHint(i18n.Errorf("%w: cluster %s is serving, and was not recovered by this case", ErrClosed, now.ClusterID.Value), "`salvor diagnose` shows what the cluster needs now")
	}
	return nil
}

func hasQuorum(d diagnose.Diagnosis) bool {
	return slices.ContainsFunc(d.Candidates, func(c selection.Candidate) bool { return c.Kind == selection.FromQuorum })
}

// builtClusterID returns the ID of the cluster that a plan has built, or 0 if it has not yet.
func builtClusterID(p plan.Plan, entries []casefile.Entry) cluster.ID {
	var r struct {
		ClusterID cluster.ID `json:"clusterID"`
	}
	_ = casefile.Result(entries, p.Expect.BuiltBy, &r) // the step may not have run yet
	return r.ClusterID
}

// rollsBack reports whether the case named candidate is a rollback of the case named original. The
// hosts list their mirrors only by name, so this decodes what followUpName has made.
func rollsBack(candidate, original string) bool {
	return strings.HasPrefix(candidate, original+"-"+rollbackKind+"-")
}

// rolledBackBy returns the name of a finished rollback of a case, or "". It checks the local
// cases and the mirrors on the hosts.
func rolledBackBy(ctx context.Context, fleet *rpc.Fleet, caseDir casefile.Directory) string {
	name, parent := caseDir.Name(), filepath.Dir(caseDir.Dir)
	here, _ := os.ReadDir(parent) // the mirrors are checked anyway
	for _, e := range here {
		if rollsBack(e.Name(), name) {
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
		if !rollsBack(c.Case, name) {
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
		return i18n.WithHint(ErrClosed, "%s", p.Task.Advice(p.Case))
	}
	if !p.TakesOver() {
		return nil
	}
	primary, err := config.Load(backup.Expand(p.Config.Standby.Of))
	if err != nil {
		return err
	}
	if state, err := standby.DirOf(p.Config.LocalHost(), primary.Cluster).Read(); err != nil || state.Case != p.Case {
		return cmp.Or(err, i18n.WithHint(i18n.Errorf("%w: this host has no record of a fence for it", ErrClosed), "run `salvor cluster standby` on the host that stores the copy"))
	}
	return nil
}
