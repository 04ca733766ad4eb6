package cli

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/plan"
)

// approval holds the flags that approve a plan without a prompt.
type approval struct {
	yes        bool
	acceptLoss string
	keepPods   bool
}

func (k *approval) addKeepPods(c *cobra.Command) {
	c.Flags().BoolVar(&k.keepPods, "keep-pods", false, "stop if running pods are missing from the recovered data; otherwise --accept-loss also accepts their termination")
}

func (k *approval) addFlags(c *cobra.Command) {
	c.Flags().BoolVar(&k.yes, "yes", false, "do not prompt; approves only a plan that loses no data")
	c.Flags().StringVar(&k.acceptLoss, "accept-loss", "", "do not prompt; approve a plan that loses up to this many revisions, or any amount with `unknown`")
}

// validate rejects invalid flags before any host is contacted.
func (k approval) validate() error {
	if k.acceptLoss == "" || k.acceptLoss == "unknown" {
		return nil
	}
	if n, err := strconv.ParseInt(k.acceptLoss, 10, 64); err != nil || n < 0 {
		return usageError{i18n.Errorf("invalid --accept-loss %q: pass a number of revisions, or the word unknown", k.acceptLoss)}
	}
	return nil
}

// preapproved reports whether the flags answer the prompt in advance, so that the command can
// run unattended.
func (k approval) preapproved() bool { return k.yes || k.acceptLoss != "" }

// lossConfirmation returns what the operator must type, or pass to --accept-loss, to accept a
// loss. A loss of zero that is not proven counts as unknown.
func lossConfirmation(l diagnose.Loss) string {
	if unprovenZero := l.NoneKnown() && !l.Proven; !l.Revisions.OK || unprovenZero {
		return "unknown"
	}
	return strconv.FormatInt(l.Revisions.Value, 10)
}

// acceptsLoss reports whether the flags accept a plan's loss.
func (k approval) acceptsLoss(l diagnose.Loss) bool {
	switch {
	case l.None():
		return k.yes || k.acceptLoss != ""
	case k.acceptLoss == "unknown":
		return true
	case k.acceptLoss == "" || lossConfirmation(l) == "unknown":
		return false
	}
	n, err := strconv.ParseInt(k.acceptLoss, 10, 64)
	return err == nil && l.Revisions.Value <= n
}

// approve prompts for approval of a plan, unless the flags decide. It returns a record of the
// approval for the journal.
func (a *app) approve(ctx context.Context, p plan.Plan, k approval) (string, error) {
	accepted, pods := "loss "+lossConfirmation(p.Loss), len(p.Loss.Running)
	if pods > 0 {
		accepted += fmt.Sprintf(", the end of %d pods", pods)
	}
	if pods > 0 && k.keepPods {
		return "", i18n.WithHint(errDeclined, "the plan terminates running pods (%d); to accept that, omit --keep-pods", pods)
	}
	if k.acceptsLoss(p.Loss) {
		return "accepted by flag: " + accepted, nil
	}
	if !a.isInteractive() || k.preapproved() {
		return "", i18n.WithHint(errDeclined, "%s", approvalHint(p.Loss))
	}
	want, question := lossPrompt(p.Loss)
	if err := a.confirm(ctx, want, question); err != nil {
		return "", err
	}
	if pods > 0 {
		if err := a.confirm(ctx, "end", i18n.New("ask.type-pods", pods)); err != nil {
			return "", err
		}
	}
	return "accepted at the terminal: " + accepted, nil
}

// lossPrompt returns the answer that accepts a loss, and the prompt that asks for it.
func lossPrompt(l diagnose.Loss) (want string, text i18n.Text) {
	want = lossConfirmation(l)
	switch {
	case l.None():
		return "yes", i18n.New("ask.type")
	case l.NoneKnown():
		return want, i18n.New("ask.type-unproven")
	case want == "unknown":
		return want, i18n.New("ask.type-unknown")
	}
	return want, i18n.New("ask.type-loss", want)
}

// confirm prompts until the operator types want in full, or declines. Any other answer, such as
// "y", repeats the prompt, up to five times in all.
func (a *app) confirm(ctx context.Context, want string, question i18n.Text) error {
	for range 5 {
		fmt.Fprint(a.err, question.In(a.language()))
		line, err := a.readLine(ctx)
		if err != nil {
			return err
		}
		switch answer := strings.ToLower(strings.TrimSpace(line)); answer {
		case want:
			return nil
		case "", "n", "no", "q", "quit", "exit", "stop":
			return errDeclined
		}
		question = i18n.New("ask.again", want)
	}
	return errDeclined
}

// isInteractive reports whether standard input is a terminal.
func (a *app) isInteractive() bool {
	f, ok := a.in.(*os.File)
	return ok && term.IsTerminal(int(f.Fd()))
}

// readLine reads a line from standard input, or returns when ctx is done. In that case it leaks
// the reading goroutine, because a read from a terminal cannot be canceled.
func (a *app) readLine(ctx context.Context) (string, error) {
	type answer struct {
		line string
		err  error
	}
	got := make(chan answer, 1)
	go func() {
		line, err := bufio.NewReader(a.in).ReadString('\n')
		got <- answer{line, err}
	}()
	select {
	case <-ctx.Done():
		return "", i18n.WithHint(i18n.Errorf("interrupted at the prompt: %w", ctx.Err()), "the plan was not approved, and nothing was changed")
	case x := <-got:
		if x.err != nil {
			return "", errDeclined
		}
		return x.line, nil
	}
}

// approvalHint returns the hint that names the flag that would accept a loss.
func approvalHint(l diagnose.Loss) i18n.Text {
	switch {
	case l.None():
		return i18n.Textf("to run the plan without a prompt, add --yes")
	case l.NoneKnown():
		return i18n.Textf("no data loss is expected, but that is not proven: to accept the risk, add --accept-loss unknown")
	}
	if lossConfirmation(l) == "unknown" {
		return i18n.Textf("the amount of data loss is unknown: to accept it, add --accept-loss unknown")
	}
	return i18n.Textf("the plan loses %[1]s revisions: to accept this loss, add --accept-loss %[1]s", lossConfirmation(l))
}
