package cli

import (
	"context"
	"errors"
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
		Short: "Browse a backup with kubectl, k9s or helm",
		Long: `Serve the objects of SOURCE as a read-only Kubernetes API, reachable only from
this host. Run COMMAND with KUBECONFIG pointing to it, and exit with COMMAND's exit
code. Without COMMAND, open a shell; without a terminal, print the KUBECONFIG
setting and wait. Object ages are relative to the source's point in time.

` + sourceHelp + `

` + exitCodesHelp,
		Example: `  # List the pods in the newest backup
  salvor browse vault:newest -- kubectl get pods -A

  # Open a data dir in k9s
  salvor browse /var/lib/etcd -- k9s`,
		Args: usageArgs(cobra.MinimumNArgs(1)),
	}
	s.addFlags(c)
	c.RunE = func(c *cobra.Command, list []string) error {
		if err := a.requireFormat("text"); err != nil {
			return err
		}
		command := list[1:]
		if len(command) > 0 && c.ArgsLenAtDash() != 1 {
			return i18n.WithHint(usageError{i18n.Errorf("the command must come after --")}, "for example: `salvor browse vault:newest -- kubectl get pods -A`")
		}
		if len(command) > 0 {
			path, err := exec.LookPath(command[0])
			if err != nil {
				return usageError{err} // fail before reading the source
			}
			command[0] = path
		}
		return a.browse(c, list[0], &s, command)
	}
	return c
}

func (a *app) browse(c *cobra.Command, name string, s *sourceFlags, argv []string) error {
	ctx, stop := signal.NotifyContext(c.Context(), syscall.SIGHUP) // remove the kubeconfig if the terminal closes
	defer stop()
	c.SetContext(ctx)
	source, err := a.openSource(c, name, s)
	if err != nil {
		return err
	}
	defer source.Close()
	session, err := browse.Serve(context.WithoutCancel(ctx), source) // must outlive the command
	if err != nil {
		return err
	}
	defer session.Close()
	if len(argv) == 0 {
		a.printNotice("Serving %s (read-only).", describeSource(source.Info()))
		if f, ok := a.in.(*os.File); !ok || !term.IsTerminal(int(f.Fd())) {
			return a.serveUntilInterrupted(ctx, session)
		}
		argv = []string{shell()}
		a.printNotice("Use kubectl, k9s or helm in this shell. Type exit to stop.")
	}
	run := exec.Command(argv[0], argv[1:]...)
	run.Stdin, run.Stdout, run.Stderr = a.in, a.out, a.err
	run.Env = append(os.Environ(), "KUBECONFIG="+session.Kubeconfig)
	err = runToCompletion(run)
	var command commandExit
	if errors.As(err, &command) {
		command.quiet = true
		return command
	}
	return err
}

// serveUntilInterrupted prints how to connect to the session, and blocks until ctx is done.
func (a *app) serveUntilInterrupted(ctx context.Context, session *browse.Session) error {
	if err := a.printLine("export KUBECONFIG=%s", cmdline.QuoteShell(session.Kubeconfig)); err != nil {
		return err
	}
	<-ctx.Done()
	return nil
}

// describeSource returns the name, revision and point in time of a source.
func describeSource(m objects.Info) i18n.Text {
	what := i18n.Recorded(m.What, m.WhatText)
	if m.Revision > 0 {
		what = i18n.Textf("%s at revision %d", what, m.Revision)
	}
	switch {
	case m.At.IsZero():
		return i18n.Textf("%s, time unknown", what)
	case m.Estimated:
		return i18n.Textf("%s, as of about %s", what, m.At.Format(time.RFC3339))
	}
	return i18n.Textf("%s, as of %s", what, m.At.Format(time.RFC3339))
}

func shell() string {
	if s := os.Getenv("SHELL"); s != "" {
		return s
	}
	return "/bin/sh"
}
