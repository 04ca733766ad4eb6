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
		Short: "A second control plane: how far behind it is, and whether it could take over",
		Long: `A standby is a control plane of its own with the first one's keys. Its salvor.yaml
names the first one's as standby.of. Run all of these commands on one machine, which
keeps the copy (docs/STANDBY.md).`,
	}, a.showStandby)
	var f taskFlags
	unfence := a.onStandby(&cobra.Command{
		Use:   "unfence",
		Short: "Let the first control plane run again, after a takeover that was given up",
		Long:  "Unfence refuses while the standby serves the first one's data.",
	}, func(ctx context.Context, s *workflow.Standby) error {
		return a.taskOn(ctx, s.First, f, func(ctx context.Context, r *request) (plan.Plan, error) {
			r.before = s.MarkUnfenced
			return s.PlanUnfence(ctx, r.name)
		})
	})
	f.addFlags(unfence)
	c.AddCommand(a.takeoverCommand(), a.gateCommand(), a.gateUnitCommand(), unfence, a.onStandby(&cobra.Command{
		Use:   "follow",
		Short: "Keep taking the first one's proven backups and log",
		Long: `Follow runs under systemd (packaging/salvor-standby.service). After a takeover it
disables the first one's machines as they come back.`,
	}, func(ctx context.Context, s *workflow.Standby) error { a.outlive(); s.Follow(ctx); return nil }))
	return c
}

func (a *app) onStandby(c *cobra.Command, do func(context.Context, *workflow.Standby) error) *cobra.Command {
	c.Args, c.Long = args(cobra.NoArgs), c.Long+"\n\n"+exitCodes
	c.RunE = func(c *cobra.Command, _ []string) error {
		cfg, err := a.load()
		if err = cmp.Or(a.formats("text", "json"), err); err != nil {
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
	now, err := s.Standing(ctx)
	if err != nil {
		return err
	}
	bad, lines := len(now.Obstacles)+len(now.Pending) > 0 || !now.Serves && (now.Stale || !now.Fenced.IsZero()), now.Obstacles
	switch {
	case a.output == "json":
		return findings(bad, report.JSON(a.out, "Standby", now))
	case now.Serves:
		lines = append(lines, i18n.New("standby.serves"))
	case !now.Fenced.IsZero():
		lines = append(lines, i18n.New("standby.halfway"))
	case now.Backup != "" && (now.Behind > 0 || len(lines) == 0):
		lines = append(lines, now.Text())
	}
	if len(now.Pending) > 0 {
		lines = append(lines, i18n.New("standby.pending", strings.Join(now.Pending, ", ")))
	}
	return findings(bad, a.lines(lines...))
}

func (a *app) takeoverCommand() *cobra.Command {
	var f taskFlags
	var gone []string
	c := a.onStandby(&cobra.Command{
		Use:   "takeover",
		Short: "Fence the first control plane, and serve its data",
		Long: `Takeover shows two plans, and asks for each. The first disables the first control
plane, or switches it off by hooks.fence: silence is no proof. The second restores
the copy into the standby, in quarantine, and sends the load balancer there.`,
	}, func(ctx context.Context, s *workflow.Standby) error {
		if f.acceptLoss != "" && f.acceptLoss != "unknown" {
			return usageError{i18n.Errorf("nobody can count what a takeover loses: give --accept-loss unknown")}
		}
		for _, name := range gone {
			i := slices.IndexFunc(s.First.Hosts, func(h cluster.Host) bool { return h.Name == name })
			if i < 0 {
				return usageError{i18n.Errorf("--gone %s: %s has no such host", name, s.Own.Standby.Of)}
			}
			s.First.Hosts[i].Gone = true
		}
		return a.takeOver(ctx, s, f)
	})
	c.Flags().StringVar(&f.acceptLoss, "accept-loss", "", "`unknown`: do not ask")
	c.Flags().BoolVar(&f.dry, "dry-run", false, "check the standby, show the first plan, and change no cluster")
	c.Flags().StringSliceVar(&gone, "gone", nil, "your word that these `HOSTS` of the first one are off")
	f.addKeepPods(c)
	a.addAftercare(c)
	return c
}

func (a *app) takeOver(ctx context.Context, s *workflow.Standby, f taskFlags) error {
	now, err := s.Ready(ctx)
	if err != nil {
		return err
	}
	var off []string
	fenced := false
	err = a.taskOn(ctx, s.First, f, func(ctx context.Context, r *request) (p plan.Plan, err error) {
		r.before = func() error { fenced = true; return s.MarkFenced(now.Pending) }
		r.after = func(casefile.Folder) error { return s.MarkFenced(off) }
		p, off, err = s.PlanFence(ctx, r.fleet, now, r.name)
		return p, err
	})
	if err != nil || f.dry {
		return err
	}
	err = a.taskOn(ctx, s.Joined(), f, func(ctx context.Context, r *request) (plan.Plan, error) {
		r.before = func() (err error) {
			if !fenced { // all are gone, which took no plan
				err = s.MarkFenced(off)
			}
			return cmp.Or(err, s.MarkRestoring(r.name))
		}
		return s.PlanTakeover(ctx, r.fleet, r.name)
	})
	if fenced && (errors.Is(err, errDeclined) || errors.Is(err, plan.ErrRefused)) {
		a.remark("%s", a.words("standby.halfway"))
	} else if err == nil && len(off) > 0 {
		a.remark("%s", a.words("standby.pending", strings.Join(off, ", ")))
	}
	return err
}
