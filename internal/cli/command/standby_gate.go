package command

import (
	"context"
	"time"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/workflow/standby"
)

func gateUnitCommand(sess *session.Session) *cobra.Command {
	return onStandby(sess, &cobra.Command{
		Use:   "gate-unit",
		Short: "Print a systemd unit that keeps the primary from starting after a takeover",
		Long: `Install the output as salvor-gate.service on the primary's hosts. They need Salvor in
/usr/local/bin or /usr/bin. Generate the unit again when the standby's addresses change.`,
		PreRunE: sess.Formats("text"),
	}, func(_ context.Context, s *standby.Standby) error {
		unit, err := s.GateUnit()
		if err != nil {
			return err
		}
		return sess.UI.Raw(unit)
	})
}

func gateCommand(sess *session.Session) *cobra.Command {
	var g standby.Gate
	c := &cobra.Command{
		Use:         "gate",
		Short:       "Block while the standby serves this cluster's data (run by salvor-gate.service)",
		Annotations: session.NeedsNothing(),
		Long: `This runs when a host of the primary boots, before the kubelet and etcd start. It
changes nothing and needs no salvor.yaml. To let the host start anyway, run
"systemctl stop salvor-gate".`,
		Args:    cobra.NoArgs,
		PreRunE: sess.Formats("text"),
		RunE: func(c *cobra.Command, _ []string) error {
			if len(g.APIs) == 0 || g.KubeSystemUID == "" {
				return exit.Usagef("--api and --kube-system-uid are required: `salvor cluster standby gate-unit` prints a unit that sets them")
			}
			return g.Wait(c.Context(), func(t i18n.Text) { sess.UI.Noticef("%s", t) })
		},
	}
	c.Flags().StringArrayVar(&g.APIs, "api", nil, "`URL` of an API server of the standby; may be repeated")
	c.Flags().StringVar(&g.KubeSystemUID, "kube-system-uid", "", "`UID` of this cluster's kube-system namespace")
	c.Flags().StringVar(&g.Kubeconfig, "kubeconfig", "/etc/kubernetes/admin.conf", "kubeconfig `FILE` on this host whose credentials the standby also accepts")
	c.Flags().DurationVar(&g.Timeout, "patience", time.Minute, "how long to delay startup if the standby does not respond")
	return c
}
