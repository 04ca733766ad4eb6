package command

import (
	"cmp"
	"context"
	"io"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/cli/console"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/cli/flags"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/daemon/healer"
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

// Heal returns `salvor cluster heal`.
func Heal(sess *session.Session) *cobra.Command {
	var replay cluster.Span
	c := &cobra.Command{
		Use:         "heal",
		Short:       "Show the status of automatic repair",
		Annotations: session.Needs(cluster.FeatureHosts),
		Long: `Show the status of the healers. A healer runs on each control plane host. It
performs the repairs listed under heal.may in salvor.yaml, but only while etcd has a
quorum and no data can be lost. For any other problem it alerts an operator. Without
heal.may it only observes (docs/guides/self-healing.md).`,
		Args: cobra.NoArgs,
	}
	c.Flags().TextVar(&replay, "replay", replay, "on a control plane host, show what would have been repaired in this past `DURATION`, such as 30d; without heal.may, assume that all repairs are allowed")
	c.RunE = func(c *cobra.Command, _ []string) error {
		cfg, me, err := loadHealConfig(sess, replay > 0)
		switch {
		case err != nil:
			return err
		case replay > 0:
			return replayHealing(sess.UI, cfg.Heal, heal.StoreOf(me), time.Duration(replay))
		}
		return showHealers(c.Context(), sess, cfg.ControlPlanes())
	}
	c.AddCommand(
		flags.WithLog(sess, healerCommand(sess, "run", "Run the healer on this host (packaging/salvor-heal.service)", func(ctx context.Context, cfg cluster.Config, me cluster.Host) error {
			sess.UI.SurviveHangup()
			return healer.Run(ctx, sess.Workflow(), cfg, me)
		})),
		healerCommand(sess, "off", "Set the kill switch on this host, so that no healer starts a repair", func(_ context.Context, _ cluster.Config, me cluster.Host) error {
			return heal.StoreOf(me).SetKillSwitch(workflow.Operator() + ", " + time.Now().UTC().Format(time.RFC3339))
		}),
		healerCommand(sess, "on", "Clear the kill switch on this host", func(_ context.Context, _ cluster.Config, me cluster.Host) error {
			return heal.StoreOf(me).ClearKillSwitch()
		}),
		peerCommand(sess))
	return c
}

// loadHealConfig loads salvor.yaml and returns the local control plane host. If there is one, the
// other hosts are reached with the healers' SSH key. If there is none and requireLocal is set, it
// returns an error.
func loadHealConfig(sess *session.Session, requireLocal bool) (cluster.Config, cluster.Host, error) {
	cfg, err := sess.LoadConfig()
	me := cfg.ControlPlanes().LocalHost()
	if me.Name != "" {
		sess.ForcedCommandKey = cfg.Heal.Identity
	} else if requireLocal && err == nil {
		err = notOnAControlPlane()
	}
	return cfg, me, err
}

func notOnAControlPlane() error {
	return i18n.WithHint(i18n.Errorf("no control plane host in salvor.yaml has via: local"), "run this command on a control plane host")
}

// healerCommand returns a subcommand that calls do with the local control plane host.
func healerCommand(sess *session.Session, use, short string, do func(context.Context, cluster.Config, cluster.Host) error) *cobra.Command {
	return &cobra.Command{Use: use, Short: short, Long: short + ".", Args: cobra.NoArgs, PreRunE: sess.Formats("text"), RunE: func(c *cobra.Command, _ []string) error {
		cfg, me, err := loadHealConfig(sess, true)
		if err != nil {
			return err
		}
		return do(c.Context(), cfg, me)
	}}
}

// peerCommand returns `salvor cluster heal peer`, which also works on a host that only runs the load balancer.
func peerCommand(sess *session.Session) *cobra.Command {
	const short = "Serve requests from another host's healer (the SSH forced command for heal.identity)"
	return &cobra.Command{Use: "peer", Short: short, Long: short + ".", Args: cobra.NoArgs, PreRunE: sess.Formats("text"), RunE: func(c *cobra.Command, _ []string) error {
		cfg, err := sess.LoadConfig()
		if err != nil {
			return err
		}
		me := cfg.ControlPlanes().LocalHost()
		if me.Name == "" {
			me = cfg.Only(func(name string) bool { return slices.Contains(cfg.Balancer.Hosts, name) }).LocalHost()
		}
		if me.Name == "" {
			return notOnAControlPlane()
		}
		return servePeer(c.Context(), sess, cfg.Only(func(name string) bool { return name == me.Name || cfg.IsControlPlane(name) }), me)
	}}
}

// servePeer serves another healer's requests on standard input and output.
func servePeer(ctx context.Context, sess *session.Session, cfg cluster.Config, me cluster.Host) error {
	in, err := ssh.ServeLauncher(sess.UI.In, sess.UI.Out)
	if err != nil {
		return err
	}
	return transport.Serve(ctx, struct {
		io.Reader
		io.Writer
	}{in, sess.UI.Out}, run.PeerMethods(sess.BuildID(), cfg, me.Name), transport.ServeOptions{Version: sess.BuildID(), StateDir: me.StatePath(), Peer: true})
}

func showHealers(ctx context.Context, sess *session.Session, cfg cluster.Config) error {
	fleet, err := sess.Workflow().Fleet(cfg)
	if err != nil {
		return err
	}
	defer fleet.Close()
	statuses, t := fleet.Healers(ctx), report.Table{Head: []string{sess.UI.Sprintf("host"), sess.UI.Sprintf("state")}}
	bad := false
	for _, h := range cfg.Hosts {
		text := healerProblem(h.Name, statuses[h.Name], cfg.Heal)
		healthy := text.IsZero()
		if healthy {
			text = i18n.New("heal.watches", "Monitoring; no repair is needed.")
		}
		t.Rows = append(t.Rows, report.Row{Mark: console.MarkOf(healthy), Cells: []string{h.Name, text.In(sess.UI.Language())}})
		bad = bad || !healthy
	}
	sess.UI.JSON("Healers", Healers{statuses})
	return exit.IfFindings(bad, sess.UI.Table(t))
}

// healerProblem returns why the healer on a host needs attention, or the zero Text.
func healerProblem(host string, status cluster.Known[heal.Status], c cluster.Heal) i18n.Text {
	switch s := status.Value; {
	case !status.OK:
		return i18n.New("heal.failed", "Failed: %s", status.Explain())
	case s.Off != "":
		return heal.OffText(host, s.OffReason())
	case time.Since(s.Last.At) > heal.MaxObservationGap(c):
		return i18n.New("heal.absent", "No healer is running. Check `systemctl status salvor-heal`.")
	case !s.Last.Doubt.IsZero():
		return s.Last.Doubt
	case s.Last.Repair != "":
		return i18n.New("heal.need", "Detected that %[2]s needs %[1]s.", s.Last.Repair, s.Last.Host)
	}
	return i18n.Text{}
}

func replayHealing(ui *console.UI, c cluster.Heal, store heal.Store, span time.Duration) error {
	observations, err := store.Observations(time.Now().Add(-span))
	if err != nil || len(observations) == 0 {
		return cmp.Or(err, i18n.Errorf("no healer has run on this host in that period: start one with `salvor cluster heal run`, which only observes unless heal.may is set"))
	}
	if len(c.May) == 0 {
		c.May = cluster.Repairs()
	}
	r := HealReplay{len(observations), heal.Replay(c, observations)}
	if ui.IsJSON() {
		return ui.JSON("HealReplay", r)
	}
	for _, d := range r.Decisions {
		text := ui.Message("heal.call", "Self-healing needs an operator. %s", d.Call.In(ui.Language()))
		if d.Act {
			text = ui.Sprintf("Would have tried %s for %s.", d.Repair, d.Host)
		}
		ui.Printf("%s  %s\n", d.At.UTC().Format(time.RFC3339), cluster.PrintableLine(text))
	}
	return ui.Paragraphs(i18n.New("heal.replayed", "Replayed %d {observation|observations} since %s.",
		r.Looks, observations[0].At.UTC().Format(time.RFC3339)))
}
