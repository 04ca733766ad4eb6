package cli

import (
	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

func (a *app) agentCommand() *cobra.Command {
	once, try := false, false
	rank := -1
	c := &cobra.Command{
		Use:   "agent",
		Short: "Make backups by the schedule of salvor.yaml, prove them, and look after the vault",
		Long: `Agent runs on every master, under systemd (packaging/salvor-agent.service) or in
a pod. One of them makes each backup: they take turns by a lease in etcd, and one
that has stood still cannot finish what another has taken over. Without a quorum
they go one after the other. A backup that was missed is made up for. A failure
is tried again, with growing pauses, and told to the webhook, as is the recovery.

With vault.log.every in salvor.yaml they also ship etcd's log between backups, so
that the worst day loses about a second (docs/LOG.md).

With watch.every they diagnose again and again, for /metrics and the webhook
(docs/WATCH.md).

When the vault's keys change in salvor.yaml, it starts using them within seconds.
Other settings need a restart.

With --once it makes one backup now and exits: 0 also when another agent is at it.

` + exitCodes,
		Args: args(cobra.NoArgs),
	}
	c.Flags().BoolVar(&once, "once", false, "make one backup now, with proof and clean-up, and exit")
	c.Flags().BoolVar(&try, "test-webhook", false, "send a test to the webhook, and exit")
	c.Flags().IntVar(&rank, "rank", -1, "this agent's place among all, from 0 on, for the time without a quorum (default: that of the local host in salvor.yaml)")
	c.RunE = func(c *cobra.Command, _ []string) error {
		if err := a.formats("text"); err != nil {
			return err
		}
		cfg, err := a.load()
		if err != nil {
			return err
		}
		if cfg.Backup == nil {
			cfg.Backup = &cluster.Backup{}
		}
		switch {
		case try:
			if err := a.workflow().TryWebhook(c.Context(), cfg); err != nil {
				return err
			}
			return a.say("%s\n", a.words("watch.sent"))
		case cfg.Vault == nil:
			return i18n.WithHint(i18n.Errorf("salvor.yaml does not say where to back up"), "describe vault there (docs/CONFIG.md), then `salvor vault init`")
		case cfg.Backup.Schedule == "" && !once:
			return i18n.WithHint(i18n.Errorf("salvor.yaml does not say when to back up"), "set backup.schedule there, such as \"0 * * * *\"; --once makes one backup now")
		}
		a.outlive()
		if once {
			return a.workflow().RunAgent(c.Context(), cfg, rank, true)
		}
		return a.workflow().RunAgentWithKeys(c.Context(), cfg, rank, a.load)
	}
	return c
}
