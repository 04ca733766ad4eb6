package command

import (
	"cmp"
	"context"
	"os"
	"os/exec"
	"time"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/cli/console"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/cli/flags"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/workflow/browse"
	"github.com/salvor-project/salvor/internal/workflow/objects"
)

// Browse returns `salvor backup browse`.
func Browse(sess *session.Session) *cobra.Command {
	var s flags.Source
	c := &cobra.Command{
		Use:   "browse SOURCE [-- COMMAND [ARG...]]",
		Short: "Browse a backup with kubectl, k9s or helm",
		Long: `Serve the objects of SOURCE as a read-only Kubernetes API, reachable only from
this host. Run COMMAND with KUBECONFIG pointing to it, and exit with COMMAND's exit
code. Without COMMAND, open a shell; without a terminal, print the KUBECONFIG
setting and wait. Object ages are relative to the source's point in time.

` + flags.SourceHelp,
		Args:    cobra.MinimumNArgs(1),
		PreRunE: sess.Formats("text"),
	}
	s.AddFlags(c)
	c.RunE = func(c *cobra.Command, args []string) error {
		command := args[1:]
		if len(command) > 0 && c.ArgsLenAtDash() != 1 {
			return i18n.WithHint(exit.Usagef("the command must come after --"), "for example: `salvor backup browse vault:newest -- kubectl get pods -A`")
		}
		if len(command) > 0 {
			path, err := exec.LookPath(command[0])
			if err != nil {
				return exit.UsageError(err) // fail before reading the source
			}
			command[0] = path
		}
		return runBrowse(sess, c, args[0], &s, command)
	}
	return c
}

func runBrowse(sess *session.Session, c *cobra.Command, name string, s *flags.Source, argv []string) error {
	ctx := c.Context()
	source, err := s.Open(sess, c, name)
	if err != nil {
		return err
	}
	defer source.Close()
	server, err := browse.Serve(context.WithoutCancel(ctx), source) // must outlive the command
	if err != nil {
		return err
	}
	defer server.Close()
	if len(argv) == 0 {
		sess.UI.Noticef("Serving %s (read-only).", describeSource(source.Info()))
		if !sess.UI.Interactive() {
			return serveUntilInterrupted(ctx, sess.UI, server)
		}
		argv = []string{cmp.Or(os.Getenv("SHELL"), "/bin/sh")}
		sess.UI.Noticef("Use kubectl, k9s or helm in this shell. Type exit to stop.")
	}
	run := exec.Command(argv[0], argv[1:]...)
	run.Stdin, run.Stdout, run.Stderr = sess.UI.In, sess.UI.Out, sess.UI.Err
	run.Env = append(os.Environ(), "KUBECONFIG="+server.Kubeconfig)
	return exit.Quiet(exit.RunCommand(run))
}

// serveUntilInterrupted prints how to connect to the session, and blocks until ctx is done.
func serveUntilInterrupted(ctx context.Context, ui *console.UI, server *browse.Session) error {
	if err := ui.Linef("export KUBECONFIG=%s", cmdline.QuoteShell(server.Kubeconfig)); err != nil {
		return err
	}
	<-ctx.Done()
	return nil
}

// describeSource returns the name, revision and point in time of a source.
func describeSource(info objects.Info) i18n.Text {
	what := i18n.Recorded(info.What, info.WhatText)
	if info.Revision > 0 {
		what = i18n.Textf("%s at revision %d", what, info.Revision)
	}
	switch {
	case info.At.IsZero():
		return i18n.Textf("%s, time unknown", what)
	case info.Estimated:
		return i18n.Textf("%s, as of about %s", what, info.At.Format(time.RFC3339))
	}
	return i18n.Textf("%s, as of %s", what, info.At.Format(time.RFC3339))
}
