package command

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
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/cli/caserun"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/cli/flags"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/report"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/repair/nodehealth"
	"github.com/salvor-project/salvor/internal/workflow/gather"
	"github.com/salvor-project/salvor/internal/workflow/nodes"
)

// Nodes returns `salvor workloads nodes`.
func Nodes(sess *session.Session) *cobra.Command {
	var managed flags.Managed
	c := &cobra.Command{
		Use:   "nodes",
		Short: "Show why nodes are not ready, and free the volumes of dead ones",
		Long: `Show whether each node is ready, down, cut off from the network, or just not
reporting. The evidence comes from etcd, from the hosts themselves, and from which
nodes the control plane can reach. If a third of the nodes failed at once, what they
have in common is reported. Nothing is changed. The exit code is 3 unless all nodes
are ready and in service.

On a managed cluster, the only evidence is what the nodes report to the API.`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			if err := cmp.Or(managed.Validate(c), managed.Use(sess, "")); err != nil {
				return err
			}
			return sess.WithFleet(func(fleet *rpc.Fleet) error { return showNodes(c.Context(), sess, fleet, managed) })
		},
	}
	managed.AddFlags(c)
	c.AddCommand(repairNodeCommand(sess), nodeReleaseCommand(sess), returnCommand(sess), caserun.Task(sess, &cobra.Command{
		Use:   "hold",
		Short: "Suspend pod eviction from nodes that are down",
		Long: `Suspend pod eviction, so that the pods of many lost nodes do not overload the
remaining ones. Run "salvor workloads quarantine lift evictions" to resume it.`,
		Args: cobra.NoArgs,
	}, func(ctx context.Context, r *caserun.Request) (plan.Plan, error) {
		return nodes.PlanHold(ctx, r.Workflow, r.Fleet, r.CaseName)
	}), caserun.Task(sess, &cobra.Command{
		Use:   "replace NAME",
		Short: "Request a replacement host for a released node",
		Long:  "Run hooks.replace from salvor.yaml for the node.",
		Args:  cobra.ExactArgs(1),
	}, onNode(plan.Replace)))
	return c
}

// onNode returns a Planner that observes the node named in the first argument and passes it to planner.
func onNode(planner func(cluster.Config, plan.FailedNode, string) (plan.Plan, error)) caserun.Planner {
	return func(ctx context.Context, r *caserun.Request) (plan.Plan, error) {
		d, _, err := nodes.DescribeFailed(ctx, r.Workflow, r.Fleet, r.Args[0])
		if err != nil {
			return plan.Plan{}, err
		}
		return planner(r.Fleet.Config, d, r.CaseName)
	}
}

func nodeReleaseCommand(sess *session.Session) *cobra.Command {
	gone := false
	c := caserun.Task(sess, &cobra.Command{
		Use:   "release NAME",
		Short: "Confirm that a node is off, then let its pods and volumes move",
		Long: `Set the out-of-service taint on a node, delete its pods, and wait for its volumes
to detach. This requires evidence that nothing on the node can still write: a
successful hooks.fence from salvor.yaml, an inspection of the host that finds no
kubelet and no pods, or your confirmation with --powered-off.`,
		Args: cobra.ExactArgs(1),
	}, func(ctx context.Context, r *caserun.Request) (plan.Plan, error) {
		return nodes.PlanRelease(ctx, r.Workflow, r.Fleet, r.Args[0], gone, r.CaseName)
	})
	c.Flags().BoolVar(&gone, "powered-off", false, "confirm that the host is powered off; refused if it responds")
	return c
}

func returnCommand(sess *session.Session) *cobra.Command {
	var limit time.Duration
	c := caserun.Task(sess, &cobra.Command{
		Use:   "return NAME",
		Short: "Return a released node to service",
		Long:  "Remove the out-of-service taint once the node is Ready and runs none of its old pods.",
		Args:  cobra.ExactArgs(1),
	}, func(ctx context.Context, r *caserun.Request) (plan.Plan, error) {
		if _, listed := r.Fleet.Config.Host(r.Args[0]); !listed {
			gather.AddWorkers(ctx, r.Workflow, r.Fleet, r.CaseName)
		}
		return onNode(plan.Return)(ctx, r)
	})
	c.Flags().DurationVar(&limit, "wait", 0, "how long to wait for the node to become Ready without its old pods")
	runOnce := c.RunE
	c.RunE = func(c *cobra.Command, args []string) (err error) {
		for range wait.UpTo(c.Context(), limit, min(limit/20, time.Minute)) {
			if err = runOnce(c, args); !errors.Is(err, plan.ErrRefused) {
				return err
			}
		}
		return cmp.Or(c.Context().Err(), err)
	}
	return c
}

func showNodes(ctx context.Context, sess *session.Session, fleet *rpc.Fleet, managed flags.Managed) error {
	gather.AddWorkers(ctx, sess.Workflow(), fleet, "")
	observed, readErr := nodes.Observe(ctx, sess.Workflow(), fleet)
	if readErr != nil {
		observed.Together, readErr = nil, i18n.WithHint(readErr, "run `salvor diagnose` to find out what is wrong")
		if fleet.Config.Managed != nil { // salvor.yaml lists no nodes to fall back on
			return readErr
		}
	}
	t := report.Table{Head: []string{
		sess.UI.Sprintf("node"), sess.UI.Sprintf("state"), sess.UI.Sprintf("age"),
		sess.UI.Sprintf("pods"), sess.UI.Sprintf("PVC"), sess.UI.Sprintf("zone"),
		sess.UI.Sprintf("host"),
	}}
	var nextSteps []string
	if len(observed.Together) > 0 {
		nextSteps = append(nextSteps, observed.Cause().In(sess.UI.Language()),
			sess.UI.Sprintf("To keep their pods from overloading the remaining nodes, run `salvor workloads nodes hold`."))
	}
	advised := map[string]bool{}
	for _, node := range observed.Nodes {
		mark, age, claims, machine := report.MarkGood, "", "", ""
		if !node.Since.IsZero() {
			age = i18n.Ago(time.Since(node.Since))
		}
		if node.State != nodehealth.Ready || node.Released {
			mark, claims, machine = report.MarkBad, strings.Join(node.Claims, " "), cmp.Or(node.Machine, node.ProviderID)
			if advice := nodeAdvice(node); !advised[advice.Key] { // give each advice once, for the first node that needs it
				advised[advice.Key], nextSteps = true, append(nextSteps, advice.In(sess.UI.Language()))
			}
		}
		t.Rows = append(t.Rows, report.Row{Mark: mark,
			Cells: []string{node.Name, node.State.Text().In(sess.UI.Language()), age, strconv.Itoa(node.Pods), claims, node.Zone, machine}})
	}
	sess.UI.JSON("Nodes", observed.Outage)
	sess.UI.Table(t)
	if readErr == nil && len(nextSteps) > 0 {
		if managed.IsSet() {
			nextSteps = append(nextSteps, sess.UI.Sprintf("These commands act on the cluster in salvor.yaml, which may be a different one. To write that file for this cluster, run `salvor setup init %s`.",
				strings.Join(managed.Args(), " ")))
		}
		sess.UI.Items(sess.UI.Sprintf("NEXT"), report.MarkWarn, nextSteps)
	}
	return exit.IfFindings(len(nextSteps) > 0, readErr)
}

func repairNodeCommand(sess *session.Session) *cobra.Command {
	return caserun.Task(sess, &cobra.Command{
		Use:         "repair HOST",
		Short:       "Restore the lost keys and manifests of a control plane node from another node",
		Annotations: session.Needs(cluster.FeatureNodeFiles),
		Long: `Restore the certificates, kubeconfigs and static pod manifests that a kubeadm control
plane node has lost. The CAs are copied from another node, new certificates are issued,
that node's manifests are adapted, and the static pods are restarted. Existing files
are kept, except for empty ones and a certificate or key whose other half is lost.

If the node has also lost its etcd data, the etcd manifest is changed so that it
cannot start an empty cluster. Run "salvor recover" afterwards.`,
		Args: cobra.ExactArgs(1),
	}, func(ctx context.Context, r *caserun.Request) (p plan.Plan, err error) {
		p, r.Files, err = nodes.PlanRepair(ctx, r.Workflow, r.Fleet, r.Args[0], r.CaseName)
		return p, err
	})
}

// nodeAdvice says what to do about a node that has failed or was released.
func nodeAdvice(node nodehealth.NodeStatus) i18n.Text {
	if node.Released {
		return i18n.Textf("%[1]s is out of service. Run `salvor workloads nodes return %[1]s` when it is back, or `salvor workloads nodes replace %[1]s` if it is lost.", node.Name)
	}
	switch node.State {
	case nodehealth.Unseen:
		return i18n.Textf("%s is running, and its pods may be too. Do not delete them. Run `salvor diagnose` to check its kubelet.", node.Name)
	case nodehealth.CutOff:
		return i18n.Textf("%s is running but cannot reach any API server. Fix the network; its pods may still be writing.", node.Name)
	case nodehealth.Stopped:
		return i18n.Textf("Start the kubelet on %[1]s, or run `salvor workloads nodes release %[1]s`.", node.Name)
	case nodehealth.Silent:
		return i18n.Textf("%[1]s does not respond, but may still be writing. `salvor workloads nodes release %[1]s` first requires confirmation that it is powered off.", node.Name)
	case nodehealth.Dead:
		return i18n.Textf("To move its pods and volumes to other nodes, run `salvor workloads nodes release %s`.", node.Name)
	}
	return i18n.Text{}
}
