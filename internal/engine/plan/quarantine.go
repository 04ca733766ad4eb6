package plan

import (
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/run/action"
	"github.com/salvor-project/salvor/internal/repair/quarantine"
)

// TaskLift lifts a quarantine, or a part of it.
const TaskLift Task = "lift"

// Lift makes the plan that lets go wave by wave, through a host's API server. Controllers
// that were refused for long try again after a quarter of an hour only, so those on the
// hosts that are named are started anew.
func Lift(cfg cluster.Config, through string, all []quarantine.Lifting, hosts []string, caseName string, notes []i18n.Text) (Plan, error) {
	var s sequence
	waiting := false
	for _, l := range all {
		s.then(through, string(l.Wave), action.EditObjects{Edits: l.Edits})
		if l.Policy {
			s.then(through, string(l.Wave), action.AwaitQuarantine{Waves: []quarantine.Wave{l.Wave}, Lifted: true})
		}
		waiting = waiting || l.Whole && (l.Wave == quarantine.Jobs || l.Wave == quarantine.Cleanup || l.Wave == quarantine.Evictions)
	}
	needed := len(s.steps)
	for i := 0; i < len(hosts) && waiting; i++ {
		s.then(hosts[i], hosts[i], action.RestartComponent{Role: cluster.RoleControllerManager})
	}
	s.spare(needed)
	return Compose(TaskLift, cfg, caseName, s.steps, append(notes, i18n.New("warning.lift"))...)
}
