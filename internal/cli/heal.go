package cli

import (
	"cmp"
	"context"
	"errors"
	"io"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/heal"
	"github.com/salvor-project/salvor/internal/engine/report"
	"github.com/salvor-project/salvor/internal/engine/run"
	"github.com/salvor-project/salvor/internal/host/ssh"
	"github.com/salvor-project/salvor/internal/host/transport"
	"github.com/salvor-project/salvor/internal/workflow"
)

// Healers are those of all control planes, by host.
type Healers struct {
	Healers map[string]cluster.Known[heal.Status] `json:"healers"`
}

// HealReplay is what healers would have done.
type HealReplay struct {
	// Looks is how many this machine's healer has kept of that time.
	Looks     int             `json:"looks"`
	Decisions []heal.Decision `json:"decisions"`
}

func (a *app) healCommand() *cobra.Command {
	var replay cluster.Span
	c := &cobra.Command{
		Use:   "heal",
		Short: "Repairs that need nobody: show the healers, or what they would have done",
		Long: `A healer runs on each control plane. It makes the repairs that heal.may in salvor.yaml
approves, while a quorum serves and nothing can be lost; for all else it calls a
person. Without heal.may it only watches (docs/HEAL.md).

` + exitCodes,
		Args: args(cobra.NoArgs),
	}
	c.Flags().TextVar(&replay, "replay", replay, "on a control plane: what would have been done in this `TIME`, such as 30d; without heal.may, if all were approved")
	c.RunE = func(c *cobra.Command, _ []string) error {
		cfg, me, err := a.healing(replay > 0)
		switch err = cmp.Or(a.formats("text", "json"), err); {
		case err != nil:
			return err
		case replay > 0:
			return a.replayHealing(cfg.Heal, heal.FolderOf(me), time.Duration(replay))
		}
		return a.showHealers(c.Context(), cfg.ControlPlanes())
	}
	c.AddCommand(
		a.healerCommand("run", "Be this machine's healer (packaging/salvor-heal.service)", func(ctx context.Context, cfg cluster.Config, me cluster.Host) error {
			a.outlive()
			return a.workflow().Heal(ctx, cfg, me)
		}),
		a.healerCommand("off", "Throw the kill switch here: no healer begins a repair", func(_ context.Context, _ cluster.Config, me cluster.Host) error {
			return heal.FolderOf(me).Off(workflow.Operator() + ", " + time.Now().UTC().Format(time.RFC3339))
		}),
		a.healerCommand("on", "Take this machine's kill switch back", func(_ context.Context, _ cluster.Config, me cluster.Host) error { return heal.FolderOf(me).On() }),
		a.peerCommand())
	return c
}

// healing loads salvor.yaml, and gives the control plane that this is, if any. From there it
// reaches the others as healers do.
func (a *app) healing(here bool) (cluster.Config, cluster.Host, error) {
	cfg, err := a.load()
	me := cfg.ControlPlanes().Own()
	if me.Name != "" {
		a.reach.forced = cfg.Heal.Identity
	} else if here && err == nil {
		err = notOnAControlPlane()
	}
	return cfg, me, err
}

func notOnAControlPlane() error {
	return i18n.WithHint(i18n.Errorf("no control plane has via: local in salvor.yaml"), "run this on one of them")
}

func (a *app) healerCommand(use, short string, do func(context.Context, cluster.Config, cluster.Host) error) *cobra.Command {
	return &cobra.Command{Use: use, Short: short, Long: short + ".\n\n" + exitCodes, Args: args(cobra.NoArgs), RunE: func(c *cobra.Command, _ []string) error {
		cfg, me, err := a.healing(true)
		if err = cmp.Or(a.formats("text"), err); err != nil {
			return err
		}
		return do(c.Context(), cfg, me)
	}}
}

// peerCommand also answers on a machine that only has the load balancer.
func (a *app) peerCommand() *cobra.Command {
	const short = "Answer the healer of another machine: the forced command of heal.identity"
	return &cobra.Command{Use: "peer", Short: short, Long: short + ".\n\n" + exitCodes, Args: args(cobra.NoArgs), RunE: func(c *cobra.Command, _ []string) error {
		all, err := a.load()
		if err = cmp.Or(a.formats("text"), err); err != nil {
			return err
		}
		me := all.ControlPlanes().Own()
		if me.Name == "" {
			me = all.Only(func(name string) bool { return slices.Contains(all.Balancer.Hosts, name) }).Own()
		}
		if me.Name == "" {
			return notOnAControlPlane()
		}
		return a.answerPeer(c.Context(), all.Only(func(name string) bool { return name == me.Name || all.IsControlPlane(name) }), me)
	}}
}

func (a *app) answerPeer(ctx context.Context, cfg cluster.Config, me cluster.Host) error {
	in, err := ssh.Greet(a.in, a.out)
	if err != nil {
		return err
	}
	return transport.Serve(ctx, struct {
		io.Reader
		io.Writer
	}{in, a.out}, run.PeerMethods(a.build(), cfg, me.Name), transport.ServeOptions{Version: a.build(), StateDir: me.State(), Peer: true})
}

func (a *app) showHealers(ctx context.Context, cfg cluster.Config) error {
	fleet, err := a.workflow().Fleet(cfg)
	if err != nil {
		return err
	}
	defer fleet.Close()
	all, t, bad := fleet.Healers(ctx), a.table("host", "state"), false
	for _, h := range cfg.Hosts {
		s, text := all[h.Name].Value, i18n.New("heal.watches")
		switch {
		case !all[h.Name].OK:
			text = i18n.New("heal.failed", all[h.Name].Explain())
		case s.Off != "":
			text = i18n.New("heal.is-off", h.Name, s.Off)
		case time.Since(s.Last.At) > heal.Gap(cfg.Heal):
			text = i18n.New("heal.absent")
		case s.Last.Doubt.Key != "":
			text = s.Last.Doubt
		case s.Last.Repair != "":
			text = i18n.New("heal.need", s.Last.Repair, s.Last.Host)
		}
		well := text.Key == "heal.watches"
		t.Rows, bad = append(t.Rows, report.Row{Mark: markOf(well), Cells: []string{h.Name, text.In(a.language())}}), bad || !well
	}
	if a.output == "json" {
		return findings(bad, report.JSON(a.out, "Healers", Healers{all}))
	}
	return findings(bad, report.Sheet(a.out, t, a.style()))
}

func (a *app) replayHealing(c cluster.Heal, f heal.Folder, span time.Duration) error {
	sights, err := f.Sights(time.Now().Add(-span))
	if err != nil || len(sights) == 0 {
		return cmp.Or(err, i18n.Errorf("no healer has run here in that time; without heal.may, `salvor heal run` only watches"))
	}
	if len(c.May) == 0 {
		c.May = cluster.Repairs()
	}
	r := HealReplay{len(sights), heal.Replay(c, sights)}
	if a.output == "json" {
		return report.JSON(a.out, "HealReplay", r)
	}
	for _, d := range r.Decisions {
		text := a.words("heal.call", d.Call.In(a.language()))
		if d.Act {
			text = a.words("heal.would", d.Repair, d.Host)
		}
		err = errors.Join(err, a.say("%s  %s\n", d.At.UTC().Format(time.RFC3339), cluster.PrintableLine(text)))
	}
	return errors.Join(err, a.lines(i18n.New("heal.replayed", r.Looks, sights[0].At.UTC().Format(time.RFC3339))))
}
