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

// approval is what the operator agreed to on the command line.
type approval struct {
	yes        bool
	acceptLoss string
	keepPods   bool
}

func (k *approval) addKeepPods(c *cobra.Command) {
	c.Flags().BoolVar(&k.keepPods, "keep-pods", false, "stop if pods run that the data lacks; without it --accept-loss also accepts that they end")
}

func (k *approval) addFlags(c *cobra.Command) {
	c.Flags().BoolVar(&k.yes, "yes", false, "do not ask; accepts only a plan that loses nothing")
	c.Flags().StringVar(&k.acceptLoss, "accept-loss", "", "do not ask; accept a plan that loses up to this many revisions (or `unknown`)")
}

// check refuses flags that make no sense before anything is looked at.
func (k approval) check() error {
	if k.acceptLoss == "" || k.acceptLoss == "unknown" {
		return nil
	}
	if n, err := strconv.ParseInt(k.acceptLoss, 10, 64); err != nil || n < 0 {
		return usageError{i18n.Errorf("--accept-loss %q: give a number of revisions, or the word unknown", k.acceptLoss)}
	}
	return nil
}

// given tells whether the operator has agreed before he saw the plan: then he need
// not be there any more.
func (k approval) given() bool { return k.yes || k.acceptLoss != "" }

// lossWord is what has to be said or typed to accept a loss. A loss of nothing
// that is not proven is an unknown one.
func lossWord(l diagnose.Loss) string {
	if !l.Revisions.OK || l.NoneKnown() && !l.Proven {
		return "unknown"
	}
	return strconv.FormatInt(l.Revisions.Value, 10)
}

// covers tells whether the flags agree to a plan's loss.
func (k approval) covers(l diagnose.Loss) bool {
	switch {
	case l.None():
		return k.yes || k.acceptLoss != ""
	case k.acceptLoss == "unknown":
		return true
	case k.acceptLoss == "" || lossWord(l) == "unknown":
		return false
	}
	n, err := strconv.ParseInt(k.acceptLoss, 10, 64)
	return err == nil && l.Revisions.Value <= n
}

// agree asks, unless the flags have answered; it gives the words with which
// the plan was accepted, for the journal.
func (a *app) agree(ctx context.Context, p plan.Plan, k approval) (string, error) {
	accepted, pods := "loss "+lossWord(p.Loss), len(p.Loss.Running)
	if pods > 0 {
		accepted += fmt.Sprintf(", the end of %d pods", pods)
	}
	if pods > 0 && k.keepPods {
		return "", i18n.WithHint(errDeclined, "the plan ends pods that run (%d); to accept that, leave --keep-pods out", pods)
	}
	if k.covers(p.Loss) {
		return "accepted by flag: " + accepted, nil
	}
	if !a.answers() || k.given() {
		return "", i18n.WithHint(errDeclined, "%s", flagHint(p.Loss))
	}
	want, question := question(p.Loss)
	if err := a.askFor(ctx, want, question); err != nil {
		return "", err
	}
	if pods > 0 {
		if err := a.askFor(ctx, "end", i18n.New("ask.type-pods", pods)); err != nil {
			return "", err
		}
	}
	return "accepted at the terminal: " + accepted, nil
}

// question is what a loss makes a person type, and how he is asked for it.
func question(l diagnose.Loss) (want string, text i18n.Text) {
	want = lossWord(l)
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

// askFor asks until the whole word is typed, or something that means no. A tired hand
// types y, which is neither.
func (a *app) askFor(ctx context.Context, want string, question i18n.Text) error {
	for range 5 {
		fmt.Fprint(a.err, question.In(a.language()))
		line, err := a.ask(ctx)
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

// answers tells whether somebody is there to be asked.
func (a *app) answers() bool {
	f, ok := a.in.(*os.File)
	return ok && term.IsTerminal(int(f.Fd()))
}

// ask reads a line; an interrupt ends the wait. Its reader is left behind, as
// nothing else can end a read from a terminal.
func (a *app) ask(ctx context.Context) (string, error) {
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
		return "", i18n.WithHint(i18n.Errorf("interrupted at the question: %w", ctx.Err()), "nothing was agreed to, nothing was done")
	case x := <-got:
		if x.err != nil {
			return "", errDeclined
		}
		return x.line, nil
	}
}

func flagHint(l diagnose.Loss) string {
	switch {
	case l.None():
		return "to run it without being asked, add --yes"
	case l.NoneKnown():
		return "no loss is known, but that is not proven: to accept that, add --accept-loss unknown"
	}
	if lossWord(l) == "unknown" {
		return "how much it loses is not known: to accept that, add --accept-loss unknown"
	}
	return "it loses " + lossWord(l) + " revisions: to accept that, add --accept-loss " + lossWord(l)
}
