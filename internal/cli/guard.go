package cli

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

func (a *app) guardCommand() *cobra.Command {
	within := time.Duration(0)
	var o vaultFlags
	c := &cobra.Command{
		Use:   "guard [--within 10m] -- COMMAND [ARG...]",
		Short: "Take and verify a backup, then run a risky command",
		Long: `Back up the control plane, test-restore the backup, and then run COMMAND and exit
with its exit code. If the backup or the test restore fails, COMMAND is not run.
Files missing from the bundle are reported, but do not prevent it from running.

` + exitCodesHelp,
		Example: `  # Upgrade only after a successful backup
  salvor guard -- kubeadm upgrade apply v1.34.2`,
		Args: usageArgs(cobra.MinimumNArgs(1)),
	}
	c.Flags().SetInterspersed(false) // flags after COMMAND belong to it
	c.Flags().DurationVar(&within, "within", 0, "skip the backup if a proven one is at most this old")
	o.addIdentity(c)
	c.RunE = func(c *cobra.Command, list []string) error {
		path, err := exec.LookPath(list[0])
		if err != nil {
			return usageError{err} // fail before taking a backup
		}
		err = a.withVault(c.Context(), &o, backup.Options{Encrypt: true, Write: true}, []string{"text"}, func(ctx context.Context, v *backup.Vault, cfg cluster.Config) error {
			return a.workflow().Guard(ctx, v, cfg, within)
		})
		if err != nil {
			return i18n.WithHint(err, "`%s` was NOT run", strings.Join(list, " "))
		}
		if err := c.Context().Err(); err != nil {
			return i18n.WithHint(err, "`%s` was NOT run", strings.Join(list, " "))
		}
		run := exec.Command(path, list[1:]...)
		run.Stdin, run.Stdout, run.Stderr = a.in, a.out, a.err
		return runToCompletion(run)
	}
	return c
}

// runToCompletion runs a command that must not be killed halfway, such as an upgrade, and always
// waits for it. SIGTERM is forwarded to it. Ctrl-C reaches it directly from the terminal.
func runToCompletion(run *exec.Cmd) error {
	stop := make(chan os.Signal, 1)
	signal.Notify(stop, syscall.SIGTERM)
	defer signal.Stop(stop)
	interrupts := make(chan os.Signal, 1)
	signal.Notify(interrupts, os.Interrupt) // keep running until the command exits
	defer signal.Stop(interrupts)
	if err := run.Start(); err != nil {
		return err
	}
	ended := make(chan error, 1)
	go func() { ended <- run.Wait() }()
	for {
		select {
		case s := <-stop:
			_ = run.Process.Signal(s) // it may have ended
		case err := <-ended:
			return commandError(run.Path, err)
		}
	}
}

// commandError converts the error of a finished command into a commandExit. As in a shell, a
// command that was killed by a signal gets the code 128 plus the signal number.
func commandError(name string, err error) error {
	var exit *exec.ExitError
	if !errors.As(err, &exit) {
		return err
	}
	code := exit.ExitCode()
	if w, ok := exit.Sys().(syscall.WaitStatus); ok && w.Signaled() {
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
