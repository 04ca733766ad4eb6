package command

import (
	"context"
	"os"
	"runtime/debug"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/daemon/agent"
	"github.com/salvor-project/salvor/internal/workflow/notify"
)

// agentGCPercent limits garbage to half of the live heap. During a backup, that is mostly buffers,
// which are cheap to collect. A fixed memory limit would slow down the test restore of a large db.
const agentGCPercent = 50

// Agent returns `salvor setup agent`.
func Agent(sess *session.Session) *cobra.Command {
	once, testWebhook := false, false
	rank := -1
	c := &cobra.Command{
		Use:   "agent",
		Short: "Take scheduled backups, test-restore them and maintain the vault",
		Long: `Run the backup agent. It runs on every control plane host, under systemd
(packaging/salvor-agent.service) or in a pod. A lease in etcd selects the agent
that takes each backup, and a stalled agent cannot finish a backup that another
has taken over. Without a quorum, the agents try one after another. Missed backups
are caught up. Failures are retried with backoff, and the webhook is notified of
both the failure and the recovery.

If salvor.yaml sets vault.log.every, the agents also ship etcd's WAL between
backups, so that a disaster loses only the last seconds of writes (docs/guides/point-in-time-recovery.md).

If it sets watch.every, they also diagnose the cluster periodically, and report
to /metrics and the webhook (docs/guides/monitoring.md).

A managed cluster has one agent, on any machine or in a Deployment. It also takes
a backup when it starts, and reports an incomplete backup as a failure.

Changes to salvor.yaml take effect within seconds. If the new file cannot be used,
the agent logs a warning and keeps the old settings.

With --once, the agent takes one backup and exits. It also exits with 0 if another
agent is already taking one.`,
		Args:    cobra.NoArgs,
		PreRunE: sess.Formats("text"),
	}
	c.Flags().BoolVar(&once, "once", false, "take one backup now, test-restore it, prune the vault, and exit")
	c.Flags().BoolVar(&testWebhook, "test-webhook", false, "send a test notification to the webhook and exit")
	c.Flags().IntVar(&rank, "rank", -1, "position of this agent, from 0, in the order used without a quorum (default: the local host's position in salvor.yaml)")
	c.RunE = func(c *cobra.Command, _ []string) error {
		if testWebhook {
			return sendTestAlert(c.Context(), sess)
		}
		load := func() (cluster.Config, error) { return loadAgentConfig(sess, once) }
		cfg, err := load()
		if err != nil {
			return err
		}
		sess.UI.SurviveHangup()
		if os.Getenv("GOGC") == "" {
			defer debug.SetGCPercent(debug.SetGCPercent(agentGCPercent))
		}
		o := agent.Options{Rank: rank, Once: once, LeaseTTL: sess.LeaseTTL, LogRound: sess.LogRound, LogClock: sess.LogClock, Configure: sess.UseAgents}
		if once {
			return agent.Run(c.Context(), sess.Workflow(), cfg, o)
		}
		sess.ConfigPath = sess.ConfigFile() // a reload must not find a different file
		o.ConfigFile = sess.ConfigPath
		return agent.RunReloading(c.Context(), sess.Workflow(), cfg, o, load)
	}
	return c
}

func sendTestAlert(ctx context.Context, sess *session.Session) error {
	cfg, err := sess.LoadConfig()
	if err != nil {
		return err
	}
	if err := notify.New(sess.Workflow(), cfg).Test(ctx); err != nil {
		return err
	}
	return sess.UI.Linef("The webhook accepted the test message.")
}

// loadAgentConfig reads salvor.yaml, and checks that it has what an agent needs.
func loadAgentConfig(sess *session.Session, once bool) (cluster.Config, error) {
	cfg, err := sess.LoadConfig()
	if err != nil {
		return cfg, err
	}
	if cfg.Backup == nil {
		cfg.Backup = &cluster.Backup{}
	}
	switch {
	case cfg.Vault == nil:
		return cfg, i18n.WithHint(i18n.Errorf("salvor.yaml has no vault to back up to"), "add a vault section (docs/reference/configuration.md), then run `salvor vault init`")
	case cfg.Backup.Schedule == "" && !once:
		return cfg, i18n.WithHint(i18n.Errorf("salvor.yaml has no backup schedule"), "set backup.schedule, for example to \"0 * * * *\", or pass --once to take one backup now")
	}
	return cfg, nil
}
