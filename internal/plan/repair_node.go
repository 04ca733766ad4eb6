package plan

import (
	"github.com/salvor-project/salvor/internal/run/action"
	"github.com/salvor-project/salvor/internal/say"
)

// TaskRepairNode gives a control plane node the files that it has lost.
const TaskRepairNode Task = "repair-node"

// RepairNode makes the plan that writes one stage of files, derived from those of source, to a host.
func RepairNode(r Rekeying, host, source string) (Plan, error) {
	if r.files(0); len(r.steps) > 0 {
		r.then(host, host, action.RestartKubelet{})
	}
	return Compose(TaskRepairNode, r.Config, r.Case, r.steps, say.New("warning.repair-node", host, source))
}
