package pages

import (
	"cmp"
	"maps"
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/web/page"
	"github.com/salvor-project/salvor/internal/workflow"
)

// maxNamedNodes is how many nodes the diagram names. It only counts the others.
const maxNamedNodes = 8

type nodeSummary struct {
	Total, More int
	Counts      []nodeCount
	Named       []box
}

// nodeCount is the number of nodes with one status.
type nodeCount struct {
	State  page.State
	Status i18n.Text
	Nodes  int
}

// nodeBoxes returns the nodes in salvor.yaml and in the API, by name. Only the API can tell that a
// node is ready. A status must read well after any number.
func nodeBoxes(o workflow.Observation) map[string]box {
	nodes, cfg := map[string]box{}, o.Facts.Config
	for _, n := range cluster.WithKubelet(cfg.Kubernetes.Nodes) {
		if cfg.Managed == nil { // a managed cluster's only entry stands for its API
			nodes[n.NodeName()] = box{Name: n.NodeName(), State: page.Unknown, Status: i18n.Textf("with readiness unknown")}
		}
	}
	for _, h := range o.Facts.Hosts {
		for _, n := range h.Node.Objects.Value.Nodes.Value {
			if !n.Ready {
				nodes[n.Name] = box{Name: n.Name, State: page.Problem, Status: i18n.Textf("not ready")}
			} else if nodes[n.Name].State != page.Problem {
				nodes[n.Name] = box{Name: n.Name, State: page.OK, Status: i18n.Textf("ready")}
			}
		}
	}
	// The API learns of these failures late, or not at all.
	failures := map[rules.Code]i18n.Text{rules.KubeletDown: i18n.Textf("with the kubelet down"), rules.RuntimeDown: i18n.Textf("with the container runtime down")}
	for _, f := range o.Diagnosis.Findings {
		if n, ok := cfg.Node(f.Subject); ok && !failures[f.Code].IsZero() {
			nodes[n.NodeName()] = box{Name: n.NodeName(), State: page.Problem, Status: failures[f.Code]}
		}
	}
	for _, h := range o.Facts.Hosts {
		if n, _ := cfg.Node(h.Name); n.HasKubelet() && cfg.Managed == nil && !h.Reached.OK && nodes[n.NodeName()].State != page.Problem {
			nodes[n.NodeName()] = box{Name: n.NodeName(), State: page.Unknown, Status: i18n.Textf("unreachable")}
		}
	}
	return nodes
}

// summarizeNodes counts the nodes by status, and names the worst.
func summarizeNodes(nodes map[string]box) nodeSummary {
	rank := func(b box) int { return slices.Index([]page.State{page.Problem, page.Unknown, page.OK}, b.State) }
	all := slices.SortedFunc(maps.Values(nodes), func(a, b box) int {
		return cmp.Or(rank(a)-rank(b), cmp.Compare(a.Status.Key, b.Status.Key), cmp.Compare(a.Name, b.Name))
	})
	named := min(len(all), maxNamedNodes)
	s := nodeSummary{Total: len(all), Named: all[:named], More: len(all) - named}
	for i, b := range all {
		if i == 0 || b.Status.Key != all[i-1].Status.Key {
			s.Counts = append(s.Counts, nodeCount{State: b.State, Status: b.Status})
		}
		s.Counts[len(s.Counts)-1].Nodes++
	}
	return s
}
