package plan

import (
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/repair/quarantine"
)

// TaskLift lifts a quarantine, or a part of it.
const TaskLift Task = "lift"

// Lift returns a plan that lifts a quarantine one wave at a time, through a host's API server. It
// restarts the controller managers on hosts, because a controller whose requests were denied for a
// long time can wait a quarter of an hour before it retries.
func Lift(cfg cluster.Config, through string, liftings []quarantine.Lifting, hosts []string, caseName string, notes []i18n.Text) (Plan, error) {
	var s sequence
	needsRestart := false
	for _, l := range liftings {
		s.then(through, string(l.Wave), action.EditObjects{Edits: l.Edits})
		if l.RemovesPolicy {
			s.then(through, string(l.Wave), action.AwaitQuarantine{Waves: []quarantine.Wave{l.Wave}, Lifted: true})
		}
		backsOff := l.Wave == quarantine.Jobs || l.Wave == quarantine.Cleanup || l.Wave == quarantine.Evictions
		needsRestart = needsRestart || l.WholeWave && backsOff
	}
	firstRestart := len(s.steps)
	if needsRestart {
		for _, h := range hosts {
			s.then(h, h, action.RestartComponent{Role: cluster.RoleControllerManager})
		}
	}
	if needsRestart && cfg.Embedded() {
		notes = append(notes, i18n.Textf("The controller manager is part of the server and is not restarted, so it can take up to 17 minutes to retry what was denied."))
	}
	s.markOptional(firstRestart)
	return Compose(TaskLift, cfg, caseName, s.steps, append(notes, i18n.New(liftsQuarantine,
		"A rollback suspends everything again except pods. It does not undo what the controllers have done in the meantime."))...)
}
