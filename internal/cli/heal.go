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

// Healers is the status of the healer on each control plane host, by host name.
type Healers struct {
	Healers map[string]cluster.Known[heal.Status] `json:"healers"`
}

// HealReplay lists the decisions that the healers would have made on past observations.
type HealReplay struct {
	// Looks is the number of observations that this host's healer has stored for the period.
	Looks     int             `json:"looks"`
	Decisions []heal.Decision `json:"decisions"`
}

func (a *app) healCommand() *cobra.Command {
	var replay cluster.Span
	c := &cobra.Command{
		Use:   "heal",
		Short: "Show the status of automatic repair",
		Long: `Show the status of the healers. A healer runs on each control plane host. It
performs the repairs listed under heal.may in salvor.yaml, but only while etcd has a
quorum and no data can be lost. For any other problem it alerts an operator. Without
heal.may it only observes (docs/HEAL.md).

` + exitCodesHelp,
		Args: usageArgs(cobra.NoArgs),
	}
	c.Flags().TextVar(&replay, "replay", replay, "on a control plane host, show what would have been repaired in this past `TIME`, such as 30d; without heal.may, assume that all repairs are allowed")
	c.RunE = func(c *cobra.Command, _ []string) error {
		cfg, me, err := a.loadHealConfig(replay > 0)
		switch err = cmp.Or(a.requireFormat("text", "json"), err); {
		case err != nil:
			return err
		case replay > 0:
			return a.replayHealing(cfg.Heal, heal.StoreOf(me), time.Duration(replay))
		}
		return a.showHealers(c.Context(), cfg.ControlPlanes())
	}
	c.AddCommand(
		a.healerCommand("run", "Run the healer on this host (packaging/salvor-heal.service)", func(ctx context.Context, cfg cluster.Config, me cluster.Host) error {
			a.surviveHangup()
			return a.workflow().Heal(ctx, cfg, me)
		}),
		a.healerCommand("off", "Set the kill switch on this host, so that no healer starts a repair", func(_ context.Context, _ cluster.Config, me cluster.Host) error {
			return heal.StoreOf(me).Off(workflow.Operator() + ", " + time.Now().UTC().Format(time.RFC3339))
		}),
		a.healerCommand("on", "Clear the kill switch on this host", func(_ context.Context, _ cluster.Config, me cluster.Host) error { return heal.StoreOf(me).On() }),
		a.peerCommand())
	return c
}

// loadHealConfig loads salvor.yaml and returns the local control plane host. If there is one, the
// other hosts are reached with the healers' SSH key. If there is none and requireLocal is set, it
// returns an error.
func (a *app) loadHealConfig(requireLocal bool) (cluster.Config, cluster.Host, error) {
	cfg, err := a.loadConfig()
	me := cfg.ControlPlanes().LocalHost()
	if me.Name != "" {
		a.ssh.forced = cfg.Heal.Identity
	} else if requireLocal && err == nil {
		err = notOnAControlPlane()
	}
	return cfg, me, err
}

func notOnAControlPlane() error {
	return i18n.WithHint(i18n.Errorf("no control plane host in salvor.yaml has via: local"), "run this command on a control plane host")
}

func (a *app) healerCommand(use, short string, do func(context.Context, cluster.Config, cluster.Host) error) *cobra.Command {
	return &cobra.Command{Use: use, Short: short, Long: short + ".\n\n" + exitCodesHelp, Args: usageArgs(cobra.NoArgs), RunE: func(c *cobra.Command, _ []string) error {
		cfg, me, err := a.loadHealConfig(true)
		if err = cmp.Or(a.requireFormat("text"), err); err != nil {
			return err
		}
		return do(c.Context(), cfg, me)
	}}
}

// peerCommand returns `salvor heal peer`, which also works on a host that only runs the load balancer.
func (a *app) peerCommand() *cobra.Command {
	const short = "Serve requests from another host's healer (the SSH forced command for heal.identity)"
	return &cobra.Command{Use: "peer", Short: short, Long: short + ".\n\n" + exitCodesHelp, Args: usageArgs(cobra.NoArgs), RunE: func(c *cobra.Command, _ []string) error {
		all, err := a.loadConfig()
		if err = cmp.Or(a.requireFormat("text"), err); err != nil {
			return err
		}
		me := all.ControlPlanes().LocalHost()
		if me.Name == "" {
			me = all.Only(func(name string) bool { return slices.Contains(all.Balancer.Hosts, name) }).LocalHost()
		}
		if me.Name == "" {
			return notOnAControlPlane()
		}
		return a.servePeer(c.Context(), all.Only(func(name string) bool { return name == me.Name || all.IsControlPlane(name) }), me)
	}}
}

func (a *app) servePeer(ctx context.Context, cfg cluster.Config, me cluster.Host) error {
	in, err := ssh.ServeLauncher(a.in, a.out)
	if err != nil {
		return err
	}
	return transport.Serve(ctx, struct {
		io.Reader
		io.Writer
	}{in, a.out}, run.PeerMethods(a.buildID(), cfg, me.Name), transport.ServeOptions{Version: a.buildID(), StateDir: me.StatePath(), Peer: true})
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
			text = i18n.New("heal.is-off", h.Name, s.OffReason())
		case time.Since(s.Last.At) > heal.MaxObservationGap(cfg.Heal):
			text = i18n.New("heal.absent")
		case s.Last.Doubt.Key != "":
			text = s.Last.Doubt
		case s.Last.Repair != "":
			text = i18n.New("heal.need", s.Last.Repair, s.Last.Host)
		}
		healthy := text.Key == "heal.watches"
		t.Rows, bad = append(t.Rows, report.Row{Mark: markOf(healthy), Cells: []string{h.Name, text.In(a.language())}}), bad || !healthy
	}
	if a.output == "json" {
		return findingsError(bad, report.JSON(a.out, "Healers", Healers{all}))
	}
	return findingsError(bad, report.WriteTable(a.out, t, a.style()))
}

func (a *app) replayHealing(c cluster.Heal, f heal.Store, span time.Duration) error {
	observations, err := f.Observations(time.Now().Add(-span))
	if err != nil || len(observations) == 0 {
		return cmp.Or(err, i18n.Errorf("no healer has run on this host in that period: start one with `salvor heal run`, which only observes unless heal.may is set"))
	}
	if len(c.May) == 0 {
		c.May = cluster.Repairs()
	}
	r := HealReplay{len(observations), heal.Replay(c, observations)}
	if a.output == "json" {
		return report.JSON(a.out, "HealReplay", r)
	}
	for _, d := range r.Decisions {
		text := a.message("heal.call", d.Call.In(a.language()))
		if d.Act {
			text = a.message("heal.would", d.Repair, d.Host)
		}
		err = errors.Join(err, a.printf("%s  %s\n", d.At.UTC().Format(time.RFC3339), cluster.PrintableLine(text)))
	}
	return errors.Join(err, a.printParagraphs(i18n.New("heal.replayed", r.Looks, observations[0].At.UTC().Format(time.RFC3339))))
}
