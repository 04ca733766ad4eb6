package console

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"strings"
	"syscall"

	"golang.org/x/term"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// Confirm prompts until the operator types want in full, or declines. Any other answer, such as
// "y", repeats the prompt, up to five times in all.
func (ui *UI) Confirm(ctx context.Context, want string, question i18n.Text) error {
	for range 5 {
		line, err := ui.Ask(ctx, question)
		if err != nil {
			return err
		}
		if Confirms(line, want) {
			return nil
		}
		switch strings.ToLower(line) {
		case "", "n", "no", "q", "quit", "exit", "stop":
			return ErrDeclined
		}
		question = i18n.New("ask.again", "Not confirmed yet. Type %s in full to continue, or no to cancel: ", want)
	}
	return ErrDeclined
}

// Confirms reports whether an answer is the word want, in any case.
func Confirms(answer, want string) bool { return strings.ToLower(strings.TrimSpace(answer)) == want }

// Ask writes a question to standard error, and returns the next line of input without surrounding
// white space. At the end of the input it returns ErrDeclined.
func (ui *UI) Ask(ctx context.Context, question i18n.Text) (string, error) {
	fmt.Fprint(ui.Err, cluster.Printable(question.In(ui.Language())))
	line, err := ui.readLine(ctx)
	return strings.TrimSpace(line), err
}

// Interactive reports whether standard input is a terminal.
func (ui *UI) Interactive() bool {
	f, ok := ui.In.(*os.File)
	return ok && term.IsTerminal(int(f.Fd()))
}

// readLine reads a line from standard input, or returns when ctx is done. In that case it leaks
// the reading goroutine, because a read from a terminal cannot be canceled.
func (ui *UI) readLine(ctx context.Context) (string, error) {
	type answer struct {
		line string
		err  error
	}
	if ui.input == nil {
		ui.input = bufio.NewReader(ui.In)
	}
	got := make(chan answer, 1)
	go func() {
		line, err := ui.input.ReadString('\n')
		got <- answer{line, err}
	}()
	select {
	case <-ctx.Done():
		return "", i18n.WithHint(i18n.Errorf("interrupted at the prompt: %w", ctx.Err()), "the plan was not approved, and nothing was changed")
	case x := <-got:
		if x.err != nil {
			return "", ErrDeclined
		}
		return x.line, nil
	}
}

// ErrDeclined means that the operator did not approve.
var ErrDeclined = i18n.Errorf("stopped: not approved, so nothing was changed")

// PassphrasePrompt returns a function that reads a passphrase from the terminal, or nil if there
// is no terminal.
func (ui *UI) PassphrasePrompt() func(string) ([]byte, error) {
	terminal, ok := ui.In.(*os.File)
	if !ok || !term.IsTerminal(int(terminal.Fd())) {
		return nil
	}
	return func(prompt string) ([]byte, error) {
		fmt.Fprint(ui.Err, prompt)
		defer fmt.Fprintln(ui.Err)
		return readSecret(int(terminal.Fd()))
	}
}

// readSecret reads a line without echoing it. On Ctrl-C it turns the echo back on, and leaks the
// reading goroutine as readLine does.
func readSecret(terminal int) ([]byte, error) {
	state, err := term.GetState(terminal)
	if err != nil {
		return nil, err
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	var secret []byte
	done := make(chan struct{})
	go func() {
		defer close(done)
		secret, err = term.ReadPassword(terminal)
	}()
	select {
	case <-done:
		return secret, err
	case <-ctx.Done():
		return nil, errors.Join(i18n.Errorf("interrupted at the prompt: %w", ctx.Err()), term.Restore(terminal, state))
	}
}
