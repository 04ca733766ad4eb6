package exit

import (
	"errors"
	"os"
	"os/exec"
	"os/signal"
	"syscall"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// RunCommand runs a command that must not be killed halfway, such as an upgrade, and always
// waits for it. SIGTERM is forwarded to it. Ctrl-C reaches it directly from the terminal.
func RunCommand(cmd *exec.Cmd) error {
	terminations := make(chan os.Signal, 1)
	signal.Notify(terminations, syscall.SIGTERM)
	defer signal.Stop(terminations)
	interrupts := make(chan os.Signal, 1)
	signal.Notify(interrupts, os.Interrupt) // keep running until the command exits
	defer signal.Stop(interrupts)
	if err := cmd.Start(); err != nil {
		return err
	}
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }()
	for {
		select {
		case s := <-terminations:
			_ = cmd.Process.Signal(s) // it may have ended
		case err := <-ended:
			return commandError(cmd.Path, err)
		}
	}
}

// commandError converts the error of a finished command into a commandExit. As in a shell, a
// command that was killed by a signal gets the code 128 plus the signal number.
func commandError(name string, err error) error {
	var exitErr *exec.ExitError
	if !errors.As(err, &exitErr) {
		return err
	}
	code := exitErr.ExitCode()
	if w, ok := exitErr.Sys().(syscall.WaitStatus); ok && w.Signaled() {
		code = 128 + int(w.Signal())
	}
	return commandExit{error: i18n.Errorf("%s: %w", name, err), code: code}
}

// commandExit is an error that makes Salvor exit with the exit code of a command that it ran.
type commandExit struct {
	error
	code int
	// quiet means that the command has printed its own error message.
	quiet bool
}

// Text returns the message of the embedded error, so that it stays translatable.
func (e commandExit) Text() i18n.Text { return i18n.ErrorText(e.error) }

// Quiet marks the error of a command that has printed its own message.
func Quiet(err error) error {
	var command commandExit
	if errors.As(err, &command) {
		command.quiet = true
		return command
	}
	return err
}
