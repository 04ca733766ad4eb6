package cli

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/report"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/engine/run"
	"github.com/salvor-project/salvor/internal/workflow"
)

// workflow returns a Workflow configured from the flags.
func (a *app) workflow() *workflow.Workflow {
	return &workflow.Workflow{
		Cases: a.cases, Config: a.loadConfig, Transport: a.transport, Version: a.buildID(),
		Timeout: a.budget, Hashes: a.hashes, Lang: a.outputLanguage(), Reports: a.style(), NoQuarantine: a.noQuarantine, NoCanary: a.noCanary,
		Print:    func(format string, args ...any) { fmt.Fprintln(a.err, sprintfIn(a.outputLanguage(), format, args...)) },
		Quiet:    a.output == "json",
		Fetching: func() func(done, total int64) { return a.bytesProgress(i18n.Textf("fetching")) },
		By:       workflow.Operator(), NextFlags: a.repeatFlags,
		At: a.at, LeaseTTL: a.turnTTL, LogRound: a.logRound, LogClock: a.logClock,
	}
}

// approver shows a plan on out, unless that is nil, and asks for approval.
func (a *app) approver(out io.Writer, k approval) workflow.Approver {
	return func(ctx context.Context, p plan.Plan) (string, error) {
		if out != nil {
			if err := report.Plan(out, p, a.style()); err != nil {
				return "", err
			}
		}
		return a.approve(ctx, p, k)
	}
}

// textOut returns standard output, or nil if that is reserved for a JSON document.
func (a *app) textOut() io.Writer {
	if a.output != "text" {
		return nil
	}
	return a.out
}

// showProgress displays the steps of a plan. From here on a closed terminal does not stop it.
func (a *app) showProgress(p plan.Plan) (update func(run.Update), done func()) {
	a.surviveHangup()
	show := a.newProgress(p)
	return show.update, show.end
}

// runCase runs a case and prints its progress and its result.
func (a *app) runCase(ctx context.Context, fleet *rpc.Fleet, c workflow.Case) (workflow.Result, error) {
	c.Progress = a.showProgress
	r, err := a.workflow().RunCase(ctx, fleet, c)
	return r, errors.Join(a.showResult(r), err)
}

// showResult prints the verdict of a case that has just run, and what to do next.
func (a *app) showResult(r workflow.Result) error {
	if r.Verdict == nil {
		return nil
	}
	if err := a.showVerdict(r.CaseDir, *r.Verdict); err != nil {
		return err
	}
	if report.Quarantines(r.Plan) {
		a.printNotice("%s", a.message("next.quarantine"))
	}
	if r.Verdict.Passed && r.Plan.RestoresOtherCluster() {
		a.printNotice("%s", a.message("next.accept-cluster", r.Plan.Config.AcceptCommand()))
	}
	return a.showRenewalFollowUp(r.Plan)
}

func (a *app) showVerdict(directory casefile.Directory, v casefile.Verdict) error {
	c, err := directory.Load()
	if err != nil {
		return err
	}
	doc := report.Report(c, a.style())
	if a.output == "json" {
		return report.JSON(a.out, "Report", doc)
	}
	return errors.Join(a.printf("\n"), report.Verdict(a.out, v, a.style()), a.printf("\n%s\n  %s\n", doc.Headline, directory.Path("report.md")))
}
