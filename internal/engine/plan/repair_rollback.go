package plan

import (
	"slices"

	"github.com/salvor-project/salvor/internal/engine/action"
)

// undoNodeByNode orders the steps that undo the repair p: one node at a time, the last repaired first.
// A member that was serving before the repair must serve again before the next node is touched.
func undoNodeByNode(p Plan, steps []Step) []Step {
	var s sequence
	hosts := Plan{Steps: steps}.Hosts()
	repairedAt := func(host string) int {
		return slices.IndexFunc(p.Steps, func(x Step) bool { return x.Host == host && len(action.Undo(x.Action)) > 0 })
	}
	slices.SortFunc(hosts, func(a, b string) int { return repairedAt(b) - repairedAt(a) })
	for i, host := range hosts {
		for _, x := range steps {
			if x.Host == host {
				s.together([]Step{x})
			}
		}
		for _, m := range p.Config.Members {
			if m.Host == host && slices.Contains(p.Expect.Serving, m.Name) && i < len(hosts)-1 {
				s.then(host, m.Name, action.AwaitQuorum{Member: m.Name, Voters: quorumOf(len(p.Config.Members))})
			}
		}
	}
	return s.steps
}
