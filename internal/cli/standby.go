package cli

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/report"
	"github.com/salvor-project/salvor/internal/workflow"
)

func (a *app) standbyCommand() *cobra.Command {
	c := a.onStandby(&cobra.Command{
		Use:   "standby",
		Short: "Show how far behind the standby is, and whether it can take over",
		Long: `A standby is a separate control plane that has the primary's keys. In its
salvor.yaml, standby.of names the primary's salvor.yaml. Run all standby commands on
the one host that stores the copy of the primary's data (docs/STANDBY.md).`,
	}, a.showStandby)
	var f taskFlags
	unfence := a.onStandby(&cobra.Command{
		Use:   "unfence",
		Short: "Let the primary run again after an abandoned takeover",
		Long:  "Undo the fencing of the primary. This is refused while the standby serves the\nprimary's data.",
	}, func(ctx context.Context, s *workflow.Standby) error {
		return a.runTaskOn(ctx, s.Primary, f, func(ctx context.Context, r *taskRequest) (plan.Plan, error) {
			r.before = s.MarkUnfenced
			return s.PlanUnfence(ctx, r.name)
		})
	})
	f.addFlags(unfence)
	c.AddCommand(a.takeoverCommand(), a.gateCommand(), a.gateUnitCommand(), unfence, a.onStandby(&cobra.Command{
		Use:   "follow",
		Short: "Continuously copy the primary's proven backups and shipped log",
		Long: `Keep the standby's copy up to date. Run this under systemd
(packaging/salvor-standby.service). After a takeover, it disables the primary's hosts
as they come back.`,
	}, func(ctx context.Context, s *workflow.Standby) error { a.surviveHangup(); s.Follow(ctx); return nil }))
	return c
}

func (a *app) onStandby(c *cobra.Command, do func(context.Context, *workflow.Standby) error) *cobra.Command {
	c.Args, c.Long = usageArgs(cobra.NoArgs), c.Long+"\n\n"+exitCodesHelp
	c.RunE = func(c *cobra.Command, _ []string) error {
		cfg, err := a.loadConfig()
		if err = cmp.Or(a.requireFormat("text", "json"), err); err != nil {
			return err
		}
		s, err := a.workflow().OpenStandby(cfg)
		if err != nil {
			return err
		}
		return do(c.Context(), s)
	}
	return c
}

func (a *app) showStandby(ctx context.Context, s *workflow.Standby) error {
	status, err := s.Status(ctx)
	if err != nil {
		return err
	}
	// Until a takeover completes, a stale copy or a fenced primary needs attention.
	staleOrHalfway := !status.Serves && (status.Stale || !status.Fenced.IsZero())
	bad, lines := len(status.Obstacles)+len(status.Pending) > 0 || staleOrHalfway, status.Obstacles
	switch {
	case a.output == "json":
		return findingsError(bad, report.JSON(a.out, "Standby", status))
	case status.Serves:
		lines = append(lines, i18n.New("standby.serves"))
	case !status.Fenced.IsZero():
		lines = append(lines, i18n.New("standby.halfway"))
	case status.Backup != "" && (status.Behind > 0 || len(lines) == 0):
		lines = append(lines, status.Text())
	}
	if len(status.Pending) > 0 {
		lines = append(lines, i18n.New("standby.pending", strings.Join(status.Pending, ", ")))
	}
	return findingsError(bad, a.printParagraphs(lines...))
}

func (a *app) takeoverCommand() *cobra.Command {
	var f taskFlags
	var gone []string
	c := a.onStandby(&cobra.Command{
		Use:   "takeover",
		Short: "Fail over: fence the primary and serve its data from the standby",
		Long: `Fail over with two plans, each of which needs approval. The first fences the primary
by disabling its control plane, or by powering it off with hooks.fence. A host that
merely does not respond is not considered fenced. The second restores the copy into
the standby, suspends its controllers, and points the load balancer at it.`,
	}, func(ctx context.Context, s *workflow.Standby) error {
		if f.acceptLoss != "" && f.acceptLoss != "unknown" {
			return usageError{i18n.Errorf("the data loss of a takeover cannot be counted: pass --accept-loss unknown")}
		}
		for _, name := range gone {
			i := slices.IndexFunc(s.Primary.Hosts, func(h cluster.Host) bool { return h.Name == name })
			if i < 0 {
				return usageError{i18n.Errorf("--gone %s: %s has no such host", name, s.Own.Standby.Of)}
			}
			s.Primary.Hosts[i].Gone = true
		}
		return a.takeOver(ctx, s, f)
	})
	c.Flags().StringVar(&f.acceptLoss, "accept-loss", "", "do not prompt; the only accepted value is `unknown`")
	c.Flags().BoolVar(&f.dry, "dry-run", false, "check the standby and show the first plan, without changing either cluster")
	c.Flags().StringSliceVar(&gone, "gone", nil, "confirm that these `HOSTS` of the primary are powered off")
	f.addKeepPods(c)
	a.addPostRestoreFlags(c)
	return c
}

func (a *app) takeOver(ctx context.Context, s *workflow.Standby, f taskFlags) error {
	status, err := s.Ready(ctx)
	if err != nil {
		return err
	}
	var off []string
	fenced := false
	err = a.runTaskOn(ctx, s.Primary, f, func(ctx context.Context, r *taskRequest) (p plan.Plan, err error) {
		r.before = func() error { fenced = true; return s.MarkFenced(status.Pending) }
		r.after = func(casefile.Directory) error { return s.MarkFenced(off) }
		p, off, err = s.PlanFence(ctx, r.fleet, status, r.name)
		return p, err
	})
	if err != nil || f.dry {
		return err
	}
	err = a.runTaskOn(ctx, s.Joined(), f, func(ctx context.Context, r *taskRequest) (plan.Plan, error) {
		r.before = func() (err error) {
			if !fenced { // all hosts were declared gone, so no fencing plan ran
				err = s.MarkFenced(off)
			}
			return cmp.Or(err, s.MarkRestoring(r.name))
		}
		return s.PlanTakeover(ctx, r.fleet, r.name)
	})
	if fenced && (errors.Is(err, errDeclined) || errors.Is(err, plan.ErrRefused)) {
		a.printNotice("%s", a.message("standby.halfway"))
	} else if err == nil && len(off) > 0 {
		a.printNotice("%s", a.message("standby.pending", strings.Join(off, ", ")))
	}
	return err
}
