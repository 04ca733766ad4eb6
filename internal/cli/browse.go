package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/workflow/browse"
	"github.com/salvor-project/salvor/internal/workflow/objects"
)

func (a *app) browseCommand() *cobra.Command {
	var s sourceFlags
	c := &cobra.Command{
		Use:   "browse SOURCE [-- COMMAND [ARG...]]",
		Short: "Look into a backup with kubectl, k9s or helm, as if it were a cluster",
		Long: `Browse serves the objects of a source as a Kubernetes API that can only be read,
on this machine alone, and runs COMMAND with KUBECONFIG set, whose exit code it
ends with. Without one it opens a shell, or, where there is no terminal, prints
what to export and waits. Ages count from the moment that the source shows.

` + sourceHelp + `

Example:
  salvor browse vault:newest -- kubectl get pods -A
  salvor browse /var/lib/etcd -- k9s

` + exitCodes,
		Args: args(cobra.MinimumNArgs(1)),
	}
	s.addFlags(c)
	c.RunE = func(c *cobra.Command, list []string) error {
		if err := a.formats("text"); err != nil {
			return err
		}
		command := list[1:]
		if len(command) > 0 && c.ArgsLenAtDash() != 1 {
			return i18n.WithHint(usageError{i18n.Errorf("a command stands behind --")}, "as in `salvor browse vault:newest -- kubectl get pods -A`")
		}
		if len(command) > 0 {
			path, err := exec.LookPath(command[0])
			if err != nil {
				return usageError{err} // before anything is read
			}
			command[0] = path
		}
		return a.browse(c, list[0], &s, command)
	}
	return c
}

func (a *app) browse(c *cobra.Command, name string, s *sourceFlags, words []string) error {
	ctx, stop := signal.NotifyContext(c.Context(), syscall.SIGHUP) // the terminal closes: the kubeconfig has to vanish
	defer stop()
	c.SetContext(ctx)
	source, err := a.openSource(c, name, s)
	if err != nil {
		return err
	}
	defer source.Close()
	session, err := browse.Serve(context.WithoutCancel(ctx), source) // it ends after the command
	if err != nil {
		return err
	}
	defer session.Close()
	if len(words) == 0 {
		a.remark("%s. Nothing of it can be changed.", shown(source.Moment()))
		if f, ok := a.in.(*os.File); !ok || !term.IsTerminal(int(f.Fd())) {
			return a.wait(ctx, session)
		}
		words = []string{shell()}
		a.remark("kubectl, k9s and helm see it in this shell; exit ends it.")
	}
	run := exec.Command(words[0], words[1:]...)
	run.Stdin, run.Stdout, run.Stderr = a.in, a.out, a.err
	run.Env = append(os.Environ(), "KUBECONFIG="+session.Kubeconfig)
	err = runToItsEnd(run)
	var command commandExit
	if errors.As(err, &command) {
		command.quiet = true
		return command
	}
	return err
}

// wait tells how to reach the session, until somebody ends it.
func (a *app) wait(ctx context.Context, session *browse.Session) error {
	if err := a.line("export KUBECONFIG=%s", cmdline.QuoteShell(session.Kubeconfig)); err != nil {
		return err
	}
	<-ctx.Done()
	return nil
}

// shown says what a source shows, and of when that is.
func shown(m objects.Moment) string {
	text := m.What
	if m.Revision > 0 {
		text += fmt.Sprintf(" at revision %d", m.Revision)
	}
	switch {
	case m.At.IsZero():
		return text + ", of an unknown time"
	case m.Estimated:
		return text + ", as of about " + m.At.Format(time.RFC3339)
	}
	return text + ", as of " + m.At.Format(time.RFC3339)
}

func shell() string {
	if s := os.Getenv("SHELL"); s != "" {
		return s
	}
	return "/bin/sh"
}
