package command

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/cli/caserun"
	"github.com/salvor-project/salvor/internal/cli/console"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/cli/flags"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/workflow/standby"
)

// Standby returns `salvor cluster standby`.
func Standby(sess *session.Session) *cobra.Command {
	c := onStandby(sess, &cobra.Command{
		Use:         "standby",
		Short:       "Show how far behind the standby is, and whether it can take over",
		Annotations: session.Needs(cluster.FeatureStandby),
		Long: `A standby is a separate control plane that has the primary's keys. In its
salvor.yaml, standby.of names the primary's salvor.yaml. Run all standby commands on
the one host that stores the copy of the primary's data (docs/guides/standby.md).`,
	}, func(ctx context.Context, s *standby.Standby) error { return showStandby(ctx, sess.UI, s) })
	var f caserun.TaskFlags
	unfence := onStandby(sess, &cobra.Command{
		Use:   "unfence",
		Short: "Let the primary run again after an abandoned takeover",
		Long:  "Undo the fencing of the primary. This is refused while the standby serves the\nprimary's data.",
	}, func(ctx context.Context, s *standby.Standby) error {
		return caserun.RunTaskOn(ctx, sess, s.Primary, f, func(ctx context.Context, r *caserun.Request) (plan.Plan, error) {
			r.BeforeRun = s.MarkUnfenced
			return s.PlanUnfence(ctx, r.CaseName)
		})
	})
	f.AddFlags(unfence)
	c.AddCommand(takeoverCommand(sess), gateCommand(sess), gateUnitCommand(sess), unfence, flags.WithLog(sess, onStandby(sess, &cobra.Command{
		Use:   "follow",
		Short: "Continuously copy the primary's proven backups and shipped log",
		Long: `Keep the standby's copy up to date. Run this under systemd
(packaging/salvor-standby.service). After a takeover, it disables the primary's hosts
as they come back.`,
	}, func(ctx context.Context, s *standby.Standby) error {
		sess.UI.SurviveHangup()
		s.Follow(ctx)
		return nil
	})))
	return c
}

// onStandby makes c a command that opens the standby in salvor.yaml and calls do with it.
func onStandby(sess *session.Session, c *cobra.Command, do func(context.Context, *standby.Standby) error) *cobra.Command {
	c.Args = cobra.NoArgs
	c.RunE = func(c *cobra.Command, _ []string) error {
		cfg, err := sess.LoadConfig()
		if err != nil {
			return err
		}
		s, err := standby.Open(sess.Workflow(), cfg)
		if err != nil {
			return err
		}
		return do(c.Context(), s)
	}
	return c
}

func showStandby(ctx context.Context, ui *console.UI, s *standby.Standby) error {
	status, err := s.Status(ctx)
	if err != nil {
		return err
	}
	// Until a takeover completes, a stale copy or a fenced primary needs attention.
	staleOrHalfway := !status.Serves && (status.Stale || !status.Fenced.IsZero())
	bad := len(status.Obstacles)+len(status.Pending) > 0 || staleOrHalfway
	lines := status.Obstacles
	switch {
	case ui.IsJSON():
		return exit.IfFindings(bad, ui.JSON("Standby", status))
	case status.Serves:
		lines = append(lines, standby.ServingText())
	case !status.Fenced.IsZero():
		lines = append(lines, unfinishedText())
	case status.Backup != "" && (status.Behind > 0 || len(lines) == 0):
		lines = append(lines, status.Text())
	}
	if len(status.Pending) > 0 {
		lines = append(lines, pendingText(strings.Join(status.Pending, ", ")))
	}
	return exit.IfFindings(bad, ui.Paragraphs(lines...))
}

func takeoverCommand(sess *session.Session) *cobra.Command {
	var f caserun.TaskFlags
	var gone []string
	c := onStandby(sess, &cobra.Command{
		Use:   "takeover",
		Short: "Fail over: fence the primary and serve its data from the standby",
		Long: `Fail over with two plans, each of which needs approval. The first fences the primary
by disabling its control plane, or by powering it off with hooks.fence. A host that
merely does not respond is not considered fenced. The second restores the copy into
the standby, suspends its controllers, and points the load balancer at it.`,
	}, func(ctx context.Context, s *standby.Standby) error {
		if f.AcceptLoss != "" && f.AcceptLoss != "unknown" {
			return exit.Usagef("the data loss of a takeover cannot be counted: pass --accept-loss unknown")
		}
		for _, name := range gone {
			i := slices.IndexFunc(s.Primary.Hosts, func(h cluster.Host) bool { return h.Name == name })
			if i < 0 {
				return exit.Usagef("--gone %s: %s has no such host", name, s.Own.Standby.Of)
			}
			s.Primary.Hosts[i].Gone = true
		}
		return takeOver(ctx, sess, s, f)
	})
	c.Flags().StringVar(&f.AcceptLoss, "accept-loss", "", "do not prompt; approve this `LOSS`, which must be \"unknown\"")
	c.Flags().BoolVar(&f.DryRun, "dry-run", false, "check the standby and show the first plan, without changing either cluster")
	c.Flags().StringSliceVar(&gone, "gone", nil, "confirm that these `HOSTS` of the primary are powered off")
	f.AddKeepPods(c)
	flags.AddPostRestore(sess, c)
	return c
}

// takeOver runs the plan that fences the primary, and then the one that restores its data on the standby.
func takeOver(ctx context.Context, sess *session.Session, s *standby.Standby, f caserun.TaskFlags) error {
	status, err := s.Ready(ctx)
	if err != nil {
		return err
	}
	var poweredOff []string
	fenced := false
	err = caserun.RunTaskOn(ctx, sess, s.Primary, f, func(ctx context.Context, r *caserun.Request) (p plan.Plan, err error) {
		r.BeforeRun = func() error { fenced = true; return s.MarkFenced(status.Pending) }
		r.AfterSuccess = func(casefile.Directory) error { return s.MarkFenced(poweredOff) }
		p, poweredOff, err = s.PlanFence(ctx, r.Fleet, status, r.CaseName)
		return p, err
	})
	if err != nil || f.DryRun {
		return err
	}
	err = caserun.RunTaskOn(ctx, sess, s.JoinedConfig(), f, func(ctx context.Context, r *caserun.Request) (plan.Plan, error) {
		r.BeforeRun = func() (err error) {
			if !fenced { // all hosts were declared gone, so no fencing plan ran
				err = s.MarkFenced(poweredOff)
			}
			return cmp.Or(err, s.MarkRestoring(r.CaseName))
		}
		return s.PlanTakeover(ctx, r.Fleet, r.CaseName)
	})
	if fenced && (errors.Is(err, console.ErrDeclined) || errors.Is(err, plan.ErrRefused)) {
		sess.UI.Noticef("%s", unfinishedText())
	} else if err == nil && len(poweredOff) > 0 {
		sess.UI.Noticef("%s", pendingText(strings.Join(poweredOff, ", ")))
	}
	return err
}

func unfinishedText() i18n.Text {
	return i18n.New("standby.halfway",
		"The takeover is not finished. Run `salvor cluster standby takeover` to continue, or `salvor cluster standby unfence` to abort.")
}

func pendingText(hosts string) i18n.Text {
	return i18n.New("standby.pending",
		"Powered off but not disabled: %s. Keep `salvor cluster standby follow` running on this host; it disables them when they come back.", hosts)
}
