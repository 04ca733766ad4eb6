package caserun

import (
	"context"
	"fmt"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/cli/console"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/report"
	"github.com/salvor-project/salvor/internal/web/jobs"
	"github.com/salvor-project/salvor/internal/workflow"
)

// The words that accept a loss without a count.
const (
	anyLoss        = "unknown"
	undetectedLoss = "undetected"
)

// Approval holds the flags that approve a plan without a prompt.
type Approval struct {
	Yes        bool
	AcceptLoss string
	// InSeries is true if an earlier answer has covered the plan, provided that it loses nothing.
	InSeries  bool
	keepPods  bool
	restoreCA bool
}

// AddKeepPods adds --keep-pods, for commands that can restore older data.
func (a *Approval) AddKeepPods(c *cobra.Command) {
	c.Flags().BoolVar(&a.keepPods, "keep-pods", false, "stop if running pods are missing from the recovered data; otherwise --accept-loss also accepts their termination")
}

// AddRestoreCA adds --restore-ca, for commands that can run a repair.
func (a *Approval) AddRestoreCA(c *cobra.Command) {
	c.Flags().BoolVar(&a.restoreCA, "restore-ca", false, "with --yes, also approve a repair that brings back a CA that was replaced")
}

// AddFlags adds --yes and --accept-loss.
func (a *Approval) AddFlags(c *cobra.Command) {
	c.Flags().BoolVar(&a.Yes, "yes", false, "do not prompt; approves only a plan that loses no data")
	c.Flags().StringVar(&a.AcceptLoss, "accept-loss", "", "do not prompt; accept this `LOSS`: \"undetected\" if none is found but none is ruled out, a number of revisions that it is known not to exceed, or \"unknown\" for any amount")
}

// Begin rejects invalid flags before any host is contacted. If the flags approve in advance, the
// command runs unattended, so from here on a closed terminal does not stop it.
func (a Approval) Begin(ui *console.UI) error {
	if a.AcceptLoss != "" && a.AcceptLoss != anyLoss && a.AcceptLoss != undetectedLoss {
		if n, err := strconv.ParseInt(a.AcceptLoss, 10, 64); err != nil || n < 0 {
			return exit.Usagef("invalid --accept-loss %q: pass a number of revisions, undetected or unknown", a.AcceptLoss)
		}
	}
	if a.Preapproved() {
		ui.SurviveHangup()
	}
	return nil
}

// Preapproved reports whether the flags answer the prompt in advance, so that the command can
// run unattended.
func (a Approval) Preapproved() bool { return a.Yes || a.AcceptLoss != "" }

// lossConfirmation returns what the operator must type, or pass to --accept-loss, to accept a
// loss. A count that is only a lower bound is no limit.
func lossConfirmation(l selection.Loss) string {
	switch {
	case l.Undetected():
		return undetectedLoss
	case !l.HasLimit():
		return anyLoss
	}
	return strconv.FormatInt(l.ToAccept(), 10)
}

// acceptsLoss reports whether the flags accept a plan's loss.
func (a Approval) acceptsLoss(l selection.Loss) bool {
	switch {
	case l.None():
		return a.Yes || a.AcceptLoss != ""
	case a.AcceptLoss == anyLoss:
		return true
	case !l.HasLimit():
		return a.AcceptLoss == lossConfirmation(l)
	}
	n, err := strconv.ParseInt(a.AcceptLoss, 10, 64)
	return err == nil && l.ToAccept() <= n
}

// approve prompts for approval of a plan, unless the flags decide. It returns a record of the
// approval for the journal.
func approve(ctx context.Context, ui *console.UI, p plan.Plan, approval Approval) (string, error) {
	accepted, pods := "loss "+lossConfirmation(p.Loss), len(p.Loss.UnknownPods)
	if pods > 0 {
		accepted += fmt.Sprintf(", the end of %d pods", pods)
	}
	if pods > 0 && approval.keepPods {
		return "", i18n.WithHint(console.ErrDeclined, "the plan terminates running pods (%d); to accept that, omit --keep-pods", pods)
	}
	if why := p.WhyPodsUnknown(); approval.keepPods && !why.IsZero() {
		return "", i18n.WithHint(console.ErrDeclined, "whether the plan terminates running pods is unknown (%s); to accept that, omit --keep-pods", why)
	}
	if p.RestoresCA() {
		accepted += ", the earlier CA"
	}
	if !p.Untrusted().IsZero() {
		if canAsk := ui.Interactive() || jobs.PromptOf(ctx) != nil; !canAsk || approval.Preapproved() {
			return "", refuseUntrusted(p.Untrusted())
		}
		accepted += ", an untrusted backup"
	}
	if approval.InSeries && p.Loss.None() && !p.RestoresCA() && p.Untrusted().IsZero() {
		return "accepted at the terminal with a series of trials: " + accepted, nil
	}
	lacksCAFlag := p.RestoresCA() && !approval.restoreCA
	if approval.acceptsLoss(p.Loss) && !lacksCAFlag {
		return "accepted by flag: " + accepted, nil
	}
	if prompt := jobs.PromptOf(ctx); prompt != nil {
		return "accepted in the web console: " + accepted, confirmInBrowser(ctx, prompt, p, confirmations(p))
	}
	if !ui.Interactive() || approval.Preapproved() {
		if p.RestoresCA() {
			return "", i18n.WithHint(console.ErrDeclined, "the plan brings back a CA that was replaced: to run it without a prompt, pass --yes --restore-ca")
		}
		return "", workflow.MissingFlagError{Err: i18n.WithHint(console.ErrDeclined, "%s", approvalHint(p.Loss))}
	}
	for _, c := range confirmations(p) {
		if err := ui.Confirm(ctx, c.want, c.question); err != nil {
			return "", err
		}
	}
	return "accepted at the terminal: " + accepted, nil
}

// ConfirmContinuation shows the plan of an interrupted case, and asks whether to finish it. Its loss
// was approved when the case began, so --yes is enough, unless other flags set a lower limit.
func ConfirmContinuation(ctx context.Context, ui *console.UI, p plan.Plan, approval Approval) error {
	if out := TextOut(ui); out != nil {
		if err := report.Plan(out, p, ui.Style()); err != nil {
			return err
		}
	}
	yes := confirmation{"yes", i18n.New("ask.type-continue", "This plan was approved before. Run its remaining steps? Type yes: ")}
	switch prompt := jobs.PromptOf(ctx); {
	case approval.AcceptLoss != "" && !approval.acceptsLoss(p.Loss), approval.keepPods && len(p.Loss.UnknownPods) > 0:
		return i18n.WithHint(console.ErrDeclined, "case %s loses more than these flags allow: to finish it anyway, pass only --yes", p.Case)
	case approval.Preapproved():
		return nil
	case prompt != nil:
		return confirmInBrowser(ctx, prompt, p, []confirmation{yes})
	case !ui.Interactive():
		return i18n.WithHint(console.ErrDeclined, "to finish case %s without a prompt, add --yes", p.Case)
	}
	return ui.Confirm(ctx, yes.want, yes.question)
}

// confirmation is a question, and the word that the operator must type.
type confirmation struct {
	want     string
	question i18n.Text
}

// confirmations returns what the operator must confirm to run a plan.
func confirmations(p plan.Plan) []confirmation {
	want, question := lossPrompt(p.Loss)
	all := []confirmation{{want, question}}
	if !p.Untrusted().IsZero() {
		all = append(all, confirmUntrusted())
	}
	if p.RestoresCA() {
		all = append(all, confirmation{"restore-ca", i18n.New("ask.type-ca", "Everything that the current CA has issued will stop working. To accept, type restore-ca: ")})
	}
	if pods := len(p.Loss.UnknownPods); pods > 0 {
		all = append(all, confirmation{"end", i18n.New("ask.type-pods",
			"Kubelets will terminate %d running {pod|pods} that {is|are} not in this data, and delete {its|their} emptyDirs. To accept, type end: ", pods)})
	}
	return all
}

// lossPrompt returns the answer that accepts a loss, and the prompt that asks for it.
func lossPrompt(l selection.Loss) (want string, text i18n.Text) {
	want = lossConfirmation(l)
	switch {
	case l.None():
		return "yes", i18n.New("ask.type", "Run this plan? Type yes: ")
	case l.Undetected():
		return want, i18n.New("ask.type-unproven", "No data loss was detected, but it cannot be ruled out. To accept, type undetected: ")
	case want == anyLoss:
		return want, i18n.New("ask.type-unknown", "This plan loses an unknown amount of data. To accept, type unknown: ")
	}
	return want, i18n.New("ask.type-loss", "This plan LOSES data (%[1]s {revision|revisions} counted). To accept, type %[1]s: ", want)
}

// approvalHint returns the hint that names the flag that would accept a loss.
func approvalHint(l selection.Loss) i18n.Text {
	switch {
	case l.None():
		return i18n.Textf("to run the plan without a prompt, add --yes")
	case l.Undetected():
		return i18n.Textf("no data loss is expected, but that is not proven: to accept the risk, add --accept-loss undetected")
	}
	if l.Revisions.OK && !l.HasLimit() {
		return i18n.Textf("more may be lost than the plan counts: to accept that, add --accept-loss unknown")
	}
	if !l.HasLimit() {
		return i18n.Textf("the amount of data loss is unknown: to accept it, add --accept-loss unknown")
	}
	return i18n.Textf("the counted loss is %[1]s {revision|revisions}: to accept it, add --accept-loss %[1]s", lossConfirmation(l))
}

// FilesApprover asks for approval of writing the files of a backup. The caller has printed the
// differences, except with -o json. Then the plan is shown before the prompt.
func FilesApprover(ui *console.UI, yes bool) workflow.Approver {
	const accepted = "accepted: files of a backup"
	return func(ctx context.Context, p plan.Plan) (string, error) {
		untrusted := p.Untrusted()
		switch {
		case !untrusted.IsZero() && (yes || !ui.Interactive()):
			return "", refuseUntrusted(untrusted)
		case yes:
			return accepted, nil
		case !ui.Interactive():
			return "", i18n.WithHint(console.ErrDeclined, "to write the files without a prompt, add --yes")
		case ui.IsJSON():
			if err := report.Plan(ui.Err, p, ui.Style()); err != nil {
				return "", err
			}
		}
		if !untrusted.IsZero() {
			if err := askUntrusted(ctx, ui, untrusted); err != nil {
				return "", err
			}
		}
		return accepted, ui.Confirm(ctx, "yes", i18n.New("ask.type-files", "Write these files? Type yes: "))
	}
}
