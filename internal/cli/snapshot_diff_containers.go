package cli

import (
	"cmp"
	"context"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/kube/objectdiff"
)

// isContainers tells whether a name means the machines' containers, and no file.
func isContainers(name string) bool {
	_, err := os.Stat(name)
	return err != nil && (name == "containers" || strings.HasPrefix(name, "containers:"))
}

// diffContainers compares the pods of a source with those that run on the machines, or
// ran there when a case was opened.
func (a *app) diffContainers(c *cobra.Command, nameA, nameB string, o diffOptions, visit func(objectdiff.Change) error) (objectdiff.Summary, error) {
	if isContainers(nameA) || o.revB != 0 || o.walB != "" {
		return objectdiff.Summary{}, i18n.WithHint(usageError{i18n.Errorf("containers come second, and have neither revisions nor a log")}, "as in `salvor snapshot diff vault:newest containers`")
	}
	source, err := a.openSource(c, nameA, o.source(o.walA, o.revA))
	if err != nil {
		return objectdiff.Summary{}, err
	}
	defer source.Close()
	facts, err := a.witnessed(c.Context(), nameB)
	if err != nil {
		return objectdiff.Summary{}, err
	}
	nodes := a.runningPods(facts)
	if len(nodes) == 0 {
		return objectdiff.Summary{}, i18n.WithHint(i18n.Errorf("no container runtime has answered"), "those of the machines under kubernetes.nodes in salvor.yaml are asked")
	}
	sum, err := objectdiff.CompareRunning(c.Context(), streamOf(source, objectdiff.Pods, false), nodes, visit)
	sum.A.Revision = source.Moment().Revision
	return sum, err
}

// witnessed gives the facts of the case in containers:CASE, or else those of now.
func (a *app) witnessed(ctx context.Context, name string) (cluster.Facts, error) {
	if _, of, _ := strings.Cut(name, ":"); of != "" {
		seen, err := a.workflow().SeenBefore(of)
		return seen.Facts, err
	}
	fleet, err := a.fleet()
	if err != nil {
		return cluster.Facts{}, err
	}
	defer fleet.Close()
	return a.workflow().Look(ctx, fleet).Facts, ctx.Err()
}

// runningPods gives the pods by their nodes, and names the machines that have not told.
func (a *app) runningPods(f cluster.Facts) map[string][]cluster.RunningPod {
	out := map[string][]cluster.RunningPod{}
	for _, n := range f.Config.Kubernetes.Nodes {
		if h, _ := f.Host(n.Host); h.Node.Pods.OK {
			out[n.NodeName()] = h.Node.Pods.Value
		} else {
			a.remark("the pods of %s are left out: %s", n.Host, cmp.Or(h.Reached.Why, h.Node.Pods.Why, "no container runtime was found"))
		}
	}
	return out
}
