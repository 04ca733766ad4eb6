package run

import (
	"time"

	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/run/execute"
)

// kubeletStarts returns when the plan last started each node's kubelet, by the node's own clock. It leaves
// out a node unless the journal has that time for every planned restart.
func (r *Runner) kubeletStarts() map[string]time.Time {
	entries, _ := casefile.ReadJournal(r.Case.Path(casefile.JournalFile)) // without the times, the next renewal is awaited
	starts, unknown := map[string]time.Time{}, map[string]bool{}
	for _, s := range r.plan.Steps {
		a, restarts := s.Action.(action.RestartKubelet)
		if !restarts || a.OnlyIfPodsStuck {
			continue
		}
		n, _ := r.plan.Config.Node(s.Host)
		var started execute.Running
		_ = casefile.Result(entries, s.ID, &started) // it stays zero
		if name := n.NodeName(); started.Since.IsZero() || unknown[name] {
			unknown[name] = true
			delete(starts, name)
		} else if started.Since.After(starts[name]) {
			starts[name] = started.Since
		}
	}
	return starts
}
