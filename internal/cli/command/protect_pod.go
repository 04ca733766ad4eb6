package command

import (
	"context"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/workflow/protect"
)

// ProtectPod returns the hidden command that the Helm chart runs: as the agent's init container, and with
// --check as its hook. Secrets come from the environment. With --from-secret, it is the init container
// of a managed cluster's Deployment.
func ProtectPod(sess *session.Session) *cobra.Command {
	var pod protect.Pod
	var check, fromSecret bool
	c := &cobra.Command{
		Use: "protect-pod", Hidden: true, Args: cobra.NoArgs,
		Short: "Configure an agent in a pod of the Helm chart",
		RunE: func(c *cobra.Command, _ []string) error {
			if fromSecret {
				return protect.CopySecret()
			}
			return runPod(c.Context(), sess, pod, check)
		},
	}
	f := c.Flags()
	f.StringVar(&pod.Cluster, "name", "", "name of the cluster in its backups")
	f.StringArrayVar(&pod.Targets, "target", nil, "s3:// URL at which to store backups; may be repeated")
	f.StringArrayVar(&pod.Recipients, "recipient", nil, "public key of the recovery key")
	f.StringArrayVar(&pod.Trusted, "trusted", nil, "verification key of earlier backups; may be repeated")
	f.StringVar(&pod.Schedule, "schedule", "", "when to take backups, as a cron expression in UTC (default: hourly)")
	addLogEvery(c, &pod.Request)
	f.StringVar((*string)(&pod.WebhookFormat), "webhook-format", "", "alertmanager, pagerduty, slack, teams, dingtalk, feishu, wecom or json (default: chosen from the URL)")
	f.DurationVar(&pod.LockFor, "lock-for", 0, "how long an S3 target with lock=MODE protects each backup from deletion")
	f.StringVar((*string)(&pod.Survives), "survives", "", "the loss that the cluster must survive to count as safe (default: all-nodes)")
	f.BoolVar(&check, "check", false, "also check the running agents")
	f.BoolVar(&fromSecret, "from-secret", false, "only copy the files of the mounted Secret")
	return c
}

func runPod(ctx context.Context, sess *session.Session, pod protect.Pod, check bool) error {
	pod.Seed, pod.CA, pod.Webhook = os.Getenv("SALVOR_SEED"), os.Getenv("SALVOR_S3_CA"), strings.TrimSpace(os.Getenv("SALVOR_WEBHOOK"))
	if os.Getpid() != 1 { // on a node, it would overwrite the keys of an installed agent
		return exit.Usagef("this command runs only in a pod of the Helm chart: use `salvor protect` instead")
	}
	if err := (&protectOptions{Request: pod.Request}).validate(); err != nil {
		return exit.UsageError(err)
	}
	cfg, err := pod.Configure(ctx)
	if err != nil {
		return err
	}
	if check {
		sess.UseAgents(cfg)
		return protect.CheckPods(ctx, sess.Workflow(), cfg)
	}
	if err := protect.PreparePodTargets(ctx, cfg); err != nil { // the agent must start, to send the alert and use the other targets
		sess.UI.Progressf("warning: %s", err)
	}
	return sess.UI.Printf("Verification keys: %s\n", strings.Join(cfg.Vault.Trusted, " "))
}
