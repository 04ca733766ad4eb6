package command

import (
	"context"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/cli/console"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/kube/objectdiff"
	"github.com/salvor-project/salvor/internal/workflow/cases"
	"github.com/salvor-project/salvor/internal/workflow/gather"
	"github.com/salvor-project/salvor/internal/workflow/objects"
)

// isContainers reports whether name refers to the hosts' containers. An existing file takes precedence.
func isContainers(name string) bool {
	_, err := os.Stat(name)
	return err != nil && (name == "containers" || strings.HasPrefix(name, "containers:"))
}

// diffContainers compares the pods of a source with those that are running on the hosts, or were
// running when a case was opened.
func diffContainers(sess *session.Session, c *cobra.Command, nameA, nameB string, o diffOptions, visit func(objectdiff.Change) error) (objectdiff.Summary, error) {
	if isContainers(nameA) || o.revB != 0 || o.walB != "" {
		return objectdiff.Summary{}, i18n.WithHint(exit.Usagef("containers must be the second argument, and cannot be combined with --revision-b or --wal-dir-b"), "for example: `salvor snapshot diff vault:newest containers`")
	}
	source, err := o.source(o.walA, o.revA).Open(sess, c, nameA)
	if err != nil {
		return objectdiff.Summary{}, err
	}
	defer source.Close()
	facts, err := containerFacts(c.Context(), sess, nameB)
	if err != nil {
		return objectdiff.Summary{}, err
	}
	nodes := runningPods(sess.UI, facts)
	if len(nodes) == 0 {
		return objectdiff.Summary{}, i18n.WithHint(i18n.Errorf("no container runtime responded"), "check the hosts listed under kubernetes.nodes in salvor.yaml")
	}
	sum, err := objectdiff.CompareRunning(c.Context(), objects.Stream(source, objectdiff.PodPrefix, false), nodes, visit)
	sum.A.Revision = source.Info().Revision
	return sum, err
}

// containerFacts returns the saved facts for "containers:CASE", and otherwise observes the hosts.
func containerFacts(ctx context.Context, sess *session.Session, name string) (cluster.Facts, error) {
	if _, caseName, _ := strings.Cut(name, ":"); caseName != "" {
		seen, err := cases.LoadObservation(sess.Workflow(), caseName)
		return seen.Facts, err
	}
	fleet, err := sess.Fleet()
	if err != nil {
		return cluster.Facts{}, err
	}
	defer fleet.Close()
	return gather.Diagnose(ctx, sess.Workflow(), fleet).Facts, ctx.Err()
}

// runningPods returns the running pods by node name, and warns about hosts whose pods are unknown.
func runningPods(ui *console.UI, f cluster.Facts) map[string][]cluster.RunningPod {
	out := map[string][]cluster.RunningPod{}
	for _, n := range f.Config.Kubernetes.Nodes {
		if h, _ := f.Host(n.Host); h.Node.Pods.OK {
			out[n.NodeName()] = h.Node.Pods.Value
		} else {
			why := i18n.Textf("no container runtime was found")
			if h.Reached.Why != "" {
				why = h.Reached.Explain()
			} else if h.Node.Pods.Why != "" {
				why = h.Node.Pods.Explain()
			}
			ui.Noticef("skipping the pods of %s: %s", n.Host, why)
		}
	}
	return out
}
