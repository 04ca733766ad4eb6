package plan

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
)

// testPods ends a repair with the canary on all nodes, if it has touched anything that pods depend on.
func (r *repairer) testPods() {
	touchesPods := func(o diagnose.Outage) bool {
		h, _ := r.facts.Host(o.Host)
		remedy := h.Node.Setup.Value.Remedy
		return o.Link.Name.IsForPods() || !remedy.OnlyRestarts() && slices.ContainsFunc(h.Node.Setup.Value.Programs, func(p cluster.Program) bool {
			return p.Link.Before(cluster.LinkEtcd) && slices.Contains(remedy.Restart, p.Name)
		})
	}
	nodes := slices.DeleteFunc(presentNodes(r.facts.Config), func(n cluster.Node) bool { return !r.reached(n.Host) })
	through := slices.IndexFunc(nodes, cluster.Node.HasAPIAccess)
	if through < 0 || r.choices.NoCanary || !slices.ContainsFunc(r.diag.Repairs(), touchesPods) {
		return
	}
	r.canary(r.facts.Config, nodes[through].Host, nodes, r.choices.Case)
	for i, s := range r.steps {
		if a, ok := s.Action.(action.WalkCanary); ok {
			a.AwaitsNode = slices.ContainsFunc(r.diag.Repairs(), func(o diagnose.Outage) bool { return o.Host == s.Host })
			r.steps[i].Action = a
		}
	}
}
