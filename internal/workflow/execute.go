package workflow

import (
	"context"
	"errors"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/engine/run"
)

// execute runs a plan. approval is the text of the operator's approval. It is empty on a resume,
// because the journal already has it. watch receives each event.
func (w *Workflow) execute(ctx context.Context, fleet *rpc.Fleet, caseDir casefile.Directory, p plan.Plan, approval string, watch func(run.Update)) error {
	r := run.Runner{Fleet: fleet, Case: caseDir, By: w.By, Accepted: approval, OnUpdate: watch, OnPoint: w.At}
	seen := seenBy(caseDir)
	r.After = seen.Cases().LastBegan()
	isFresh := approval != "" && fleet.Locked() && time.Since(seen.At) < MaxFactsAge
	if p.DependsOnDiagnosis() && !isFresh {
		r.Recheck = func(ctx context.Context, begun bool) error {
			_, err := w.Guard(ctx, w, fleet, caseDir, p, begun)
			return err
		}
	}
	defer w.provideWorkers(&r)()
	if err := r.Run(ctx, p); err != nil {
		return explainInterruption(ctx, caseDir, p, err)
	}
	return nil
}

// explainInterruption explains how to continue after a run was canceled. It returns any other error
// unchanged. A run that never acquired its locks has changed nothing.
func explainInterruption(ctx context.Context, caseDir casefile.Directory, p plan.Plan, err error) error {
	if ctx.Err() == nil {
		return err
	}
	if !p.Task.Resumable() {
		return i18n.WithHint(i18n.Errorf("interrupted (%w)", context.Canceled), "%s", p.Task.Advice(cmdline.QuoteShell(caseDir.Dir)))
	}
	if entries, rerr := casefile.ReadJournal(caseDir.Path(casefile.JournalFile)); rerr == nil && !casefile.Accepted(entries) {
		switch {
		case p.Undoes != "":
			return i18n.WithHint(i18n.Errorf("interrupted (%w)", context.Canceled), "nothing was changed: run the same command again")
		case p.Task != "":
			return i18n.WithHint(i18n.Errorf("interrupted (%w)", context.Canceled), "nothing was changed: `salvor case apply %s` runs the plan", cmdline.QuoteShell(caseDir.Dir))
		}
		return i18n.WithHint(i18n.Errorf("interrupted (%w)", context.Canceled), "nothing was changed: start over with `salvor recover`, or run the plan with `salvor case apply %s`", cmdline.QuoteShell(caseDir.Dir))
	}
	var stopped *run.Stopped
	switch {
	case errors.As(err, &stopped) && stopped.IsUndo:
		return i18n.WithHint(i18n.Errorf("interrupted at step %s on %s (%w)", stopped.Step, stopped.Host, context.Canceled), "continue with `salvor case resume %s`", cmdline.QuoteShell(caseDir.Dir))
	case errors.As(err, &stopped):
		err = i18n.Errorf("interrupted at step %s on %s (%w)", stopped.Step, stopped.Host, context.Canceled)
	default:
		err = i18n.Errorf("interrupted (%w)", context.Canceled)
	}
	if !p.Task.Traits().BeforeResume.IsZero() {
		return i18n.WithHint(err, "%s", p.Task.Advice(cmdline.QuoteShell(caseDir.Dir)))
	}
	return i18n.WithHint(err, "continue with `salvor case resume %s`, or undo with `salvor case rollback %s`", cmdline.QuoteShell(caseDir.Dir), cmdline.QuoteShell(caseDir.Dir))
}

// MaxFactsAge is how old an observation may be when its plan starts, even if the locks were held
// the whole time. An operator can take a long time to approve, and the cluster may change meanwhile.
const MaxFactsAge = 15 * time.Second

// seenBy returns the time and the earlier cases in a case's facts, without decoding the rest. A task has no facts.
func seenBy(caseDir casefile.Directory) (f cluster.Facts) {
	var stored struct {
		At    time.Time
		Hosts []struct{ Cases []cluster.CaseRecord }
	}
	_ = caseDir.Read(casefile.FactsFile, &stored)
	for _, h := range stored.Hosts {
		if len(h.Cases) > 0 {
			f.Hosts = append(f.Hosts, cluster.HostFacts{Cases: h.Cases})
		}
	}
	f.At = stored.At
	return f
}
