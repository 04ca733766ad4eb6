package cli

import (
	"cmp"
	"context"
	"errors"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/report"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/repair/nodehealth"
)

func (a *app) nodesCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "nodes",
		Short: "Say whether nodes are dead, cut off or only unseen; free the volumes of dead ones",
		Long: `Nodes asks etcd, the machines themselves, and whom the control plane can hear. When
a third of them have failed at once it names what they share. It changes nothing,
and exits with 3 unless all are ready and in service.

` + exitCodes,
		Args: args(cobra.NoArgs),
		RunE: func(c *cobra.Command, _ []string) error {
			return a.withFleet(func(fleet *rpc.Fleet) error { return a.showNodes(c.Context(), fleet) })
		},
	}
	c.AddCommand(a.repairNodeCommand(), a.releaseCommand(), a.returnCommand(), a.task(&cobra.Command{
		Use:   "hold",
		Short: "Keep Kubernetes from evicting the pods of nodes that are down",
		Long:  "Hold keeps the pods of many lost nodes from crowding onto the rest, until\n`salvor quarantine lift evictions`.",
		Args:  args(cobra.NoArgs),
	}, func(ctx context.Context, r *request) (plan.Plan, error) { return r.PlanHold(ctx, r.fleet, r.name) }), a.task(&cobra.Command{
		Use:   "replace NAME",
		Short: "Order another machine for a node that was released",
		Long:  "Replace runs hooks.replace of salvor.yaml.",
		Args:  args(cobra.ExactArgs(1)),
	}, onNode(plan.Replace)))
	return c
}

func onNode(planner func(cluster.Config, plan.Down, string) (plan.Plan, error)) taskPlanner {
	return func(ctx context.Context, r *request) (plan.Plan, error) {
		d, _, err := r.Down(ctx, r.fleet, r.args[0])
		if err != nil {
			return plan.Plan{}, err
		}
		return planner(r.fleet.Config, d, r.name)
	}
}

func (a *app) releaseCommand() *cobra.Command {
	gone := false
	c := a.task(&cobra.Command{
		Use:   "release NAME",
		Short: "Prove that a node is off, then let its pods and volumes move",
		Long: `Release needs a proof that nothing writes there any more: hooks.fence of salvor.yaml,
a look at the machine that finds neither kubelet nor pod, or your word, --gone. Only
then it sets the out-of-service taint, deletes the pods and waits for the volumes.`,
		Args: args(cobra.ExactArgs(1)),
	}, func(ctx context.Context, r *request) (plan.Plan, error) {
		return r.PlanRelease(ctx, r.fleet, r.args[0], gone, r.name)
	})
	c.Flags().BoolVar(&gone, "gone", false, "you know that the machine is off; refused if it answers")
	return c
}

func (a *app) returnCommand() *cobra.Command {
	var wait time.Duration
	c := a.task(&cobra.Command{
		Use:   "return NAME",
		Short: "Take a released node into service again",
		Long:  "Return takes the taint away once the node is Ready and runs no pod from before.",
		Args:  args(cobra.ExactArgs(1)),
	}, onNode(plan.Return))
	c.Flags().DurationVar(&wait, "wait", 0, "wait so long for the node to come back clean")
	once := c.RunE
	c.RunE = func(c *cobra.Command, list []string) error {
		for end := time.Now().Add(wait); ; {
			if err := once(c, list); !errors.Is(err, plan.ErrRefused) || time.Now().After(end) {
				return err
			}
			select {
			case <-c.Context().Done():
				return c.Context().Err()
			case <-time.After(min(wait/20, time.Minute)):
			}
		}
	}
	return c
}

func (a *app) showNodes(ctx context.Context, fleet *rpc.Fleet) error {
	all, unread := a.workflow().LookAtNodes(ctx, fleet)
	if unread != nil {
		all.Together, unread = nil, i18n.WithHint(unread, "`salvor diagnose` says what is wrong")
	}
	t := a.table("node", "state", "age", "pods", "claim", "zone", "machine")
	var next []string
	if len(all.Together) > 0 {
		next = append(next, all.Cause().In(a.language()), a.words("nodes.hold"))
	}
	told := map[string]bool{}
	for _, m := range all.Nodes {
		row := report.Row{Mark: report.MarkGood, Cells: []string{m.Name, a.words("node." + string(m.State)), "", strconv.Itoa(m.Pods), "", m.Zone, ""}}
		if !m.Since.IsZero() {
			row.Cells[2] = i18n.Ago(time.Since(m.Since))
		}
		if advice := "nodes.if-" + string(m.State); m.State != nodehealth.Ready || m.Released {
			row.Mark, row.Cells[4], row.Cells[6] = report.MarkBad, strings.Join(m.Claims, " "), cmp.Or(m.Machine, m.ProviderID)
			if m.Released {
				advice = "nodes.if-released"
			}
			if !told[advice] {
				told[advice], next = true, append(next, a.words(advice, m.Name))
			}
		}
		t.Rows = append(t.Rows, row)
	}
	if a.output == "json" {
		return findings(len(next) > 0, errors.Join(report.JSON(a.out, "Nodes", all.Outage), unread))
	}
	err := errors.Join(report.Sheet(a.out, t, a.style()), unread)
	if err == nil && len(next) > 0 {
		err = report.Items(a.out, a.words("nodes.next"), report.MarkWarn, next, a.style())
	}
	return findings(len(next) > 0, err)
}
