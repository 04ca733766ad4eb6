package cli

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/salvor-project/salvor/internal/casefile"
	"github.com/salvor-project/salvor/internal/plan"
	"github.com/salvor-project/salvor/internal/remote"
	"github.com/salvor-project/salvor/internal/report"
	"github.com/salvor-project/salvor/internal/workflow"
)

// workflow is the work on cases as the flags want it.
func (a *app) workflow() *workflow.Workflow {
	return &workflow.Workflow{
		Cases: a.cases, Config: a.load, Transport: a.transport, Version: a.build(),
		Budget: a.budget, Hashes: a.hashes, Lang: a.spoken(), Reports: a.style(), NoQuarantine: a.noQuarantine, NoCanary: a.noCanary,
		Tell:     func(line string, args ...any) { fmt.Fprintln(a.err, worded(a.spoken(), line, args...)) },
		Quiet:    a.output == "json",
		Fetching: func() func(done, total int64) { return a.bytesProgress("fetch") },
		By:       workflow.Operator(),
		At:       a.at, TurnTTL: a.turnTTL, LogRound: a.logRound, LogClock: a.logClock,
	}
}

// carryOut runs a plan while its progress is shown, and says what came of it. On a
// resume accepted is empty: the journal holds it already.
func (a *app) carryOut(ctx context.Context, fleet *remote.Fleet, folder casefile.Folder, p plan.Plan, accepted string) error {
	if err := a.run(ctx, fleet, folder, p, accepted); err != nil || p.Undoes != "" {
		return err
	}
	return a.judge(ctx, fleet, folder, p, workflow.Settle)
}

// run runs a plan while its progress is shown.
func (a *app) run(ctx context.Context, fleet *remote.Fleet, folder casefile.Folder, p plan.Plan, accepted string) error {
	a.outlive()
	show := a.newProgress(p)
	defer show.end()
	return a.workflow().CarryOut(ctx, fleet, folder, p, accepted, show.update)
}

// judge verifies and prints the end of the story.
func (a *app) judge(ctx context.Context, fleet *remote.Fleet, folder casefile.Folder, p plan.Plan, patience time.Duration) error {
	v, err := a.workflow().Judge(ctx, fleet, folder, p, patience)
	if err != nil {
		return err
	}
	c, err := folder.Load()
	if err != nil {
		return err
	}
	doc := report.Report(c, a.style())
	if a.output == "json" {
		err = report.JSON(a.out, "Report", doc)
	} else {
		err = errors.Join(a.say("\n"), report.Verdict(a.out, v, a.style()),
			a.say("\n%s\n  %s\n", doc.Headline, folder.Path("report.md")))
	}
	if err != nil {
		return err
	}
	if report.Quarantines(p) && patience == workflow.Settle {
		a.remark("%s", a.words("next.quarantine"))
	}
	return errors.Join(a.afterRenewal(p), workflow.Outcome(folder, p, v))
}
