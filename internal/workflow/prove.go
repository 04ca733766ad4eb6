package workflow

import (
	"context"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/observe"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/engine/verify"
)

const (
	// Settle is how long verification waits for a cluster that has just started to show
	// itself whole.
	Settle = 15 * time.Second
	// Steady is how long it waits for one that was not touched.
	Steady = 3 * time.Second
	// settlePause lies between two looks.
	settlePause = 500 * time.Millisecond
	// podsSettle is how long pods may take when all else is well: those that have
	// crashed without an API are started again after a pause that grows.
	podsSettle = 3 * time.Minute
	// podsPause is the longest pause between looks at them; most are ready within seconds.
	podsPause = 5 * time.Second
)

// prove verifies until the verdict is passed or the patience is over.
func prove(ctx context.Context, fleet *rpc.Fleet, folder casefile.Folder, p plan.Plan, patience time.Duration) (casefile.Verdict, error) {
	var before, v casefile.Verdict
	entries, err := casefile.ReadJournal(folder.Path(casefile.JournalFile))
	if err != nil {
		return v, err
	}
	_ = folder.Read(casefile.VerdictFile, &before) // stays empty when there is none
	begin := time.Now()
	for well := begin; ; { // well is when nothing but pods was wanting last
		var facts cluster.Facts
		if p.Task == "" { // a task's own steps tell whether it holds
			facts = fleet.Observe(ctx, time.Now(), DefaultBudget, observe.HashNone) // verify asks for its own hashes
		}
		v = verify.Verify(ctx, verify.Subject{Fleet: fleet, Plan: p, Journal: entries, Facts: facts, Before: before}, time.Now())
		pause := settlePause
		if patience == Settle && nothingElse(v, "pods") && time.Since(begin) < podsSettle {
			well, pause = time.Now(), min(settlePause+time.Since(begin)/8, podsPause)
		}
		if v.Passed || time.Since(well) > patience || ctx.Err() != nil {
			return v, ctx.Err()
		}
		select {
		case <-ctx.Done():
		case <-time.After(pause):
		}
	}
}

// Judge holds what was recovered against what its plan expects, for as long as patience
// lasts, and stores the verdict with the reports.
func (w *Workflow) Judge(ctx context.Context, fleet *rpc.Fleet, folder casefile.Folder, p plan.Plan, patience time.Duration) (casefile.Verdict, error) {
	v, err := prove(ctx, fleet, folder, p, patience)
	if err != nil {
		return v, interrupted(ctx, folder, p, err)
	}
	if err := folder.Write(casefile.VerdictFile, v); err != nil {
		return v, err
	}
	return v, w.WriteReports(folder)
}

// Outcome is the error that a verdict stands for, with what to do now; nil for one that is
// passed, unless the plan omits part of the request.
func Outcome(folder casefile.Folder, p plan.Plan, v casefile.Verdict) error {
	report := folder.Path("report.md")
	_, omits := p.Omitted()
	switch {
	case v.Passed && omits:
		return i18n.WithHint(ErrIncomplete, "fix the cause, then run the same `salvor undelete` command again")
	case v.Passed:
		return nil
	case p.Task.WayBack() != "":
		return i18n.WithHint(ErrVerdict, "%s", p.Task.WayBack())
	case lacksSteps(v) && p.Scenario == diagnose.Stopped: // only its leader knows that a disk went back
		return i18n.WithHint(ErrVerdict, "see %s; a start can show what a disk does not: `salvor recover` looks again, and replaces a member whose data is at fault", report)
	case lacksSteps(v), p.Task != "":
		return i18n.WithHint(ErrVerdict, "see %s; once the cause is mended, `salvor resume %s` does what is missing", report, folder.Dir)
	case v.DataDiffers():
		return i18n.WithHint(ErrVerdict, "see %s; a member has unexpected data, which waiting does not fix: compare the members with `salvor diagnose --hash`\nif the restored data is wrong, `salvor rollback %s` puts the old data back",
			report, folder.Dir)
	case nothingElse(v, "api-ready", "nodes", "pods", "endpoints", "load-balancer", "applications"):
		return i18n.WithHint(ErrVerdict, "see %s; etcd itself is proven. Once the cause is mended, `salvor verify %s` looks again", report, folder.Dir)
	}
	return i18n.WithHint(ErrVerdict, "see %s; some checks only need time: `salvor verify %s` looks again\nonly if it stays so: the old data is kept aside, and `salvor rollback %s` puts it back",
		report, folder.Dir, folder.Dir)
}

// lacksSteps tells a run that went on without steps that it could do without.
func lacksSteps(v casefile.Verdict) bool {
	for _, c := range v.Checks {
		if c.Name == "steps" && c.Result == casefile.Failed {
			return true
		}
	}
	return false
}

// nothingElse tells that no other checks than these have not passed.
func nothingElse(v casefile.Verdict, names ...string) bool {
	for _, c := range v.Checks {
		if c.Result != casefile.Passed && c.Result != casefile.NotApplicable && !slices.Contains(names, c.Name) {
			return false
		}
	}
	return true
}
