package cli

import (
	"cmp"
	"context"
	"time"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/daemon/standby"
	"github.com/salvor-project/salvor/internal/workflow"
)

func (a *app) gateUnitCommand() *cobra.Command {
	return a.onStandby(&cobra.Command{
		Use:   "gate-unit",
		Short: "Write the unit that keeps the first control plane from starting after a takeover",
		Long: `Install what this prints as salvor-gate.service on the first one's machines, with Salvor
in /usr/local/bin or /usr/bin there. Write it anew when the standby's addresses change.`,
	}, func(_ context.Context, s *workflow.Standby) error {
		unit, err := s.GateUnit()
		if err = cmp.Or(a.formats("text"), err); err != nil {
			return err
		}
		return a.say("%s", unit)
	})
}

func (a *app) gateCommand() *cobra.Command {
	var g standby.Gate
	c := &cobra.Command{
		Use:   "gate",
		Short: "Wait while the standby serves this cluster's data: what gate-unit runs",
		Long: `Gate runs on a machine of the first control plane when that boots, before the kubelet
and etcd. It changes nothing, and needs no salvor.yaml. To start the machine against
it: systemctl stop salvor-gate.

` + exitCodes,
		Args: args(cobra.NoArgs),
		RunE: func(c *cobra.Command, _ []string) error {
			if len(g.APIs) == 0 || g.KubeSystemUID == "" {
				return usageError{i18n.Errorf("give --api and --kube-system-uid, as `salvor standby gate-unit` writes them")}
			}
			if err := a.formats("text"); err != nil {
				return err
			}
			return g.Wait(c.Context(), func(t i18n.Text) { a.remark("%s", cluster.PrintableLine(t.In(a.language()))) })
		},
	}
	c.Flags().StringArrayVar(&g.APIs, "api", nil, "the `URL` of an API server of the standby; may be repeated")
	c.Flags().StringVar(&g.KubeSystemUID, "kube-system-uid", "", "the `UID` of this cluster's namespace kube-system")
	c.Flags().StringVar(&g.Kubeconfig, "kubeconfig", "/etc/kubernetes/admin.conf", "this machine's `FILE`, which the standby accepts too")
	c.Flags().DurationVar(&g.Patience, "patience", time.Minute, "how long a standby that does not answer holds the start up")
	return c
}
