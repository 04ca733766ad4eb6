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
		Short: "Show why nodes are not ready, and free the volumes of dead ones",
		Long: `Show whether each node is ready, down, cut off from the network, or just not
reporting. The evidence comes from etcd, from the hosts themselves, and from which
nodes the control plane can reach. If a third of the nodes failed at once, what they
have in common is reported. Nothing is changed. The exit code is 3 unless all nodes
are ready and in service.

` + exitCodesHelp,
		Args: usageArgs(cobra.NoArgs),
		RunE: func(c *cobra.Command, _ []string) error {
			return a.withFleet(func(fleet *rpc.Fleet) error { return a.showNodes(c.Context(), fleet) })
		},
	}
	c.AddCommand(a.repairNodeCommand(), a.releaseCommand(), a.returnCommand(), a.task(&cobra.Command{
		Use:   "hold",
		Short: "Suspend pod eviction from nodes that are down",
		Long: `Suspend pod eviction, so that the pods of many lost nodes do not overload the
remaining ones. Run "salvor quarantine lift evictions" to resume it.`,
		Args: usageArgs(cobra.NoArgs),
	}, func(ctx context.Context, r *taskRequest) (plan.Plan, error) { return r.PlanHold(ctx, r.fleet, r.name) }), a.task(&cobra.Command{
		Use:   "replace NAME",
		Short: "Request a replacement host for a released node",
		Long:  "Run hooks.replace from salvor.yaml for the node.",
		Args:  usageArgs(cobra.ExactArgs(1)),
	}, onNode(plan.Replace)))
	return c
}

func onNode(planner func(cluster.Config, plan.FailedNode, string) (plan.Plan, error)) taskPlanner {
	return func(ctx context.Context, r *taskRequest) (plan.Plan, error) {
		d, _, err := r.DownNode(ctx, r.fleet, r.args[0])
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
		Short: "Confirm that a node is off, then let its pods and volumes move",
		Long: `Set the out-of-service taint on a node, delete its pods, and wait for its volumes
to detach. This requires evidence that nothing on the node can still write: a
successful hooks.fence from salvor.yaml, an inspection of the host that finds no
kubelet and no pods, or your confirmation with --gone.`,
		Args: usageArgs(cobra.ExactArgs(1)),
	}, func(ctx context.Context, r *taskRequest) (plan.Plan, error) {
		return r.PlanRelease(ctx, r.fleet, r.args[0], gone, r.name)
	})
	c.Flags().BoolVar(&gone, "gone", false, "confirm that the host is powered off; refused if it responds")
	return c
}

func (a *app) returnCommand() *cobra.Command {
	var wait time.Duration
	c := a.task(&cobra.Command{
		Use:   "return NAME",
		Short: "Return a released node to service",
		Long:  "Remove the out-of-service taint once the node is Ready and runs none of its old pods.",
		Args:  usageArgs(cobra.ExactArgs(1)),
	}, onNode(plan.Return))
	c.Flags().DurationVar(&wait, "wait", 0, "how long to wait for the node to become Ready without its old pods")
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
	all, unread := a.workflow().ObserveNodes(ctx, fleet)
	if unread != nil {
		all.Together, unread = nil, i18n.WithHint(unread, "run `salvor diagnose` to find out what is wrong")
	}
	t := a.table("node", "state", "age", "pods", "claim", "zone", "machine")
	var next []string
	if len(all.Together) > 0 {
		next = append(next, all.Cause().In(a.language()), a.message("nodes.hold"))
	}
	advised := map[string]bool{}
	for _, m := range all.Nodes {
		row := report.Row{Mark: report.MarkGood, Cells: []string{m.Name, a.message("node." + string(m.State)), "", strconv.Itoa(m.Pods), "", m.Zone, ""}}
		if !m.Since.IsZero() {
			row.Cells[2] = i18n.Ago(time.Since(m.Since))
		}
		if advice := "nodes.if-" + string(m.State); m.State != nodehealth.Ready || m.Released {
			row.Mark, row.Cells[4], row.Cells[6] = report.MarkBad, strings.Join(m.Claims, " "), cmp.Or(m.Machine, m.ProviderID)
			if m.Released {
				advice = "nodes.if-released"
			}
			if !advised[advice] {
				advised[advice], next = true, append(next, a.message(advice, m.Name))
			}
		}
		t.Rows = append(t.Rows, row)
	}
	if a.output == "json" {
		return findingsError(len(next) > 0, errors.Join(report.JSON(a.out, "Nodes", all.Outage), unread))
	}
	err := errors.Join(report.WriteTable(a.out, t, a.style()), unread)
	if err == nil && len(next) > 0 {
		err = report.Items(a.out, a.message("nodes.next"), report.MarkWarn, next, a.style())
	}
	return findingsError(len(next) > 0, err)
}
