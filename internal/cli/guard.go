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
		Short: "Take a proven backup, and run a dangerous command only then",
		Long: `Guard backs the control plane up, proves the backup by restoring it, and only
then runs the command, whose exit code it ends with. If the backup or its proof
fails, the command is not run. What the bundle lacks is said and stops nothing.

Example:
  salvor guard -- kubeadm upgrade apply v1.34.2

` + exitCodes,
		Args: args(cobra.MinimumNArgs(1)),
	}
	c.Flags().SetInterspersed(false) // flags behind the command are its own
	c.Flags().DurationVar(&within, "within", 0, "a proven backup that is no older will do")
	o.addIdentity(c)
	c.RunE = func(c *cobra.Command, list []string) error {
		path, err := exec.LookPath(list[0])
		if err != nil {
			return usageError{err} // before anything is done
		}
		err = a.withVault(c.Context(), &o, backup.Options{Seal: true, Write: true}, []string{"text"}, func(ctx context.Context, v *backup.Vault, cfg cluster.Config) error {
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
		return runToItsEnd(run)
	}
	return c
}

// runToItsEnd runs a command that must not be killed in its middle, such as an
// upgrade: SIGTERM is passed on to it, Ctrl-C it gets from the terminal as we
// do, and it is waited for in any case.
func runToItsEnd(run *exec.Cmd) error {
	stop := make(chan os.Signal, 1)
	signal.Notify(stop, syscall.SIGTERM)
	defer signal.Stop(stop)
	interrupts := make(chan os.Signal, 1)
	signal.Notify(interrupts, os.Interrupt) // we stay until the command has ended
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
			return exitOf(run.Path, err)
		}
	}
}

// exitOf gives a command's end as our own exit code; 128 and more is a signal,
// as shells have it.
func exitOf(name string, err error) error {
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

// commandExit is the exit code of a command that was run for the operator.
type commandExit struct {
	error
	code int
	// quiet: the command has said itself what went wrong.
	quiet bool
}
