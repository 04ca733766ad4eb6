package command

import (
	"context"
	"errors"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/cli/caserun"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/workflow"
	"github.com/salvor-project/salvor/internal/workflow/cases"
)

// CaseResume returns `salvor case resume`.
func CaseResume(sess *session.Session) *cobra.Command {
	var from string
	c := &cobra.Command{
		Use:   "resume [CASE]",
		Short: "Continue an interrupted case",
		Long: `Continue an interrupted case. Each step first checks whether it has already taken
effect. Anything that was started and has stopped since is started again. Unreachable
hosts are skipped as long as a quorum of members remains; resume again when they
are back.

A recovery or rollback continues only if each member's data is still what the case
saw or wrote, and no later case has superseded it. Otherwise the exit code is 12.

CASE is a case directory or its name. It can be omitted if only one case was
interrupted. If the directory was lost with its host, the mirror on the cluster's
hosts is used. That requires salvor.yaml, and --mirror selects the host.`,
		Args: cobra.MaximumNArgs(1),
	}
	c.Flags().StringVar(&from, "mirror", "", "use the mirror of the case on this host")
	c.RunE = func(c *cobra.Command, args []string) error {
		sess.UI.SurviveHangup() // the case is already approved
		w, name := sess.Workflow(), ""
		if len(args) > 0 {
			name = args[0]
		}
		name, err := cases.ToResume(c.Context(), w, name, from)
		if err != nil {
			return err
		}
		return resumeCase(c.Context(), sess, name, nil)
	}
	return c
}

// resumeCase continues an interrupted case and prints its result. confirm, if not nil, is asked first.
func resumeCase(ctx context.Context, sess *session.Session, name string, confirm func(context.Context, plan.Plan) error) error {
	w := sess.Workflow()
	directory, p, fleet, err := cases.OpenLatest(ctx, w, name)
	if err != nil {
		return err
	}
	defer fleet.Close()
	if entries, err := casefile.ReadJournal(directory.Path(casefile.JournalFile)); err != nil {
		return err
	} else if !casefile.Accepted(entries) {
		return i18n.WithHint(i18n.Errorf("case %s was never approved", directory.Name()), "run `salvor case apply %s` to approve and run it", cmdline.QuoteShell(directory.Dir))
	}
	if err := cases.CheckResumable(ctx, fleet, directory, p); err != nil {
		return err
	}
	if confirm != nil {
		if err := confirm(ctx, p); err != nil {
			return err
		}
	}
	r, err := w.Finish(ctx, fleet, workflow.Result{Plan: p, CaseDir: directory}, "", sess.UI.ShowProgress)
	if err = errors.Join(caserun.ShowResult(sess.UI, r), err); err == nil && p.Task == plan.TaskProtect && p.Undoes == "" {
		return sess.UI.Printf("Next, to test your recovery key: salvor protect\n")
	}
	showRewound(ctx, sess, fleet, r)
	return err
}
