// Package caserun runs a case from the command line. It shows the plan, asks for approval, and
// prints the progress and the verdict. The lifecycle of the case is in package workflow.
package caserun

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/cli/console"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/report"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/workflow"
	"github.com/salvor-project/salvor/internal/workflow/certificates"
)

// Approver shows a plan on out and asks for approval. If out is nil, the plan is shown only before
// a prompt, on standard error.
func Approver(ui *console.UI, out io.Writer, approval Approval) workflow.Approver {
	if out == nil && ui.Interactive() && !approval.Preapproved() {
		out = ui.Err
	}
	return func(ctx context.Context, p plan.Plan) (string, error) {
		if out != nil {
			if err := report.Plan(out, p, ui.Style()); err != nil {
				return "", err
			}
		}
		accepted, err := approve(ctx, ui, p, approval)
		if err == nil && out != nil {
			fmt.Fprintln(out) // separates the plan from its progress
		}
		return accepted, err
	}
}

// TextOut returns standard output, or nil if that is reserved for a JSON document.
func TextOut(ui *console.UI) io.Writer {
	if ui.Format != "text" {
		return nil
	}
	return ui.Out
}

// Run runs a case and prints its progress and its result.
func Run(ctx context.Context, sess *session.Session, fleet *rpc.Fleet, c workflow.Case) (workflow.Result, error) {
	c.Progress = sess.UI.ShowProgress
	r, err := sess.Workflow().RunCase(ctx, fleet, c)
	return r, errors.Join(ShowResult(sess.UI, r), err)
}

// ShowResult prints the verdict of a case that has just run, and what to do next.
func ShowResult(ui *console.UI, r workflow.Result) error {
	if r.Verdict == nil {
		return nil
	}
	if err := ShowVerdict(ui, r.CaseDir, *r.Verdict); err != nil {
		return err
	}
	for _, advice := range r.Plan.UndeleteAdvice() {
		ui.Noticef("%s", advice)
	}
	for _, warning := range []i18n.Text{r.Plan.EmptyVolumes(), r.Plan.Unproven()} {
		if !warning.IsZero() {
			ui.Noticef("%s", warning)
		}
	}
	if r.Plan.Quarantines() {
		ui.Noticef("The cluster is in QUARANTINE until you lift it. See `salvor workloads quarantine show`.")
	}
	if r.Verdict.Passed && r.Plan.RestoresOtherCluster() {
		ui.Noticef("Next: run `%s`, so that later recoveries restore this cluster and not the previous one.",
			r.Plan.Config.AcceptCommand())
	}
	return errors.Join(showExpiredWaits(ui, r), ShowRenewalFollowUp(ui, r.Plan))
}

// showExpiredWaits prints the quotas and webhooks that an undelete stopped waiting for. They are
// findings, because the restored pods may have escaped them.
func showExpiredWaits(ui *console.UI, r workflow.Result) error {
	if r.Plan.Task != plan.TaskUndelete && r.Plan.Task != plan.TaskUndo {
		return nil
	}
	entries, err := casefile.ReadJournal(r.CaseDir.Path(casefile.JournalFile))
	expired := false
	for _, e := range entries {
		var result struct {
			ExpiredWaits []i18n.Text `json:"expiredWaits"`
		}
		if e.Event == casefile.EventDone && json.Unmarshal(e.Result, &result) == nil {
			for _, warning := range result.ExpiredWaits {
				ui.Noticef("%s", warning)
				expired = true
			}
		}
	}
	return exit.IfFindings(expired && r.Verdict.Passed, err)
}

// ShowVerdict prints the verdict and the path of the report, or with -o json the whole report.
func ShowVerdict(ui *console.UI, directory casefile.Directory, v casefile.Verdict) error {
	doc, err := report.Load(directory, ui.Style())
	if err != nil {
		return err
	}
	if ui.IsJSON() {
		return ui.JSON("Report", doc)
	}
	if ui.Verbose {
		ui.Printf("\n")
	}
	return cmp.Or(report.Verdict(ui.Out, v, ui.Style()), ui.Printf("\n%s\n  %s\n", doc.Conclusion, directory.Path("report.md")))
}

// ShowRenewalFollowUp prints how to get the new kubeconfig, and how to deliver certificates to
// workers that could not be reached.
func ShowRenewalFollowUp(ui *console.UI, p plan.Plan) error {
	if p.Task != plan.TaskCertificates {
		return nil
	}
	if line := certificates.KubeconfigCommand(p); line != "" {
		ui.Linef("The admin kubeconfig was also renewed. To copy it, run: %s", line)
	}
	for _, h := range p.Config.Hosts {
		if line := certificates.FetchCertificateCommand(p, h.Name); line != "" {
			ui.Printf("%s\n", ui.Sprintf("%s is unreachable. Its new kubelet certificate has been issued. To install it, run this as root on that host:\n  %s", h.Name, line))
		}
	}
	return ui.WriteError()
}

// ShowLeftInPlace prints the objects that a case did not touch because they were modified since.
func ShowLeftInPlace(ui *console.UI, directory casefile.Directory) error {
	entries, err := casefile.ReadJournal(directory.Path(casefile.JournalFile))
	if err != nil || ui.IsJSON() {
		return err
	}
	for _, e := range entries {
		var r struct {
			Left     []string    `json:"left"`
			LeftText []i18n.Text `json:"leftText"`
		}
		if e.Event == casefile.EventDone && json.Unmarshal(e.Result, &r) == nil && len(r.Left) > 0 {
			return ui.Items(ui.Sprintf("UNCHANGED: %d", len(r.Left)), report.MarkWarn, ui.TranslateAll(i18n.RecordedAll(r.Left, r.LeftText)))
		}
	}
	return nil
}
