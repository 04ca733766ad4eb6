package plan

import (
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/run/action"
	"github.com/salvor-project/salvor/internal/kube/edit"
)

// The tasks on volumes.
const (
	// TaskRebind puts a claim on another disk.
	TaskRebind Task = "rebind"
	// TaskVelero has Velero restore.
	TaskVelero Task = "velero-restore"
)

// Rebind makes the plan of edits the last of which makes a claim.
func Rebind(cfg cluster.Config, through string, edits []edit.Edit, caseName string) (Plan, error) {
	var s sequence
	s.then(through, "claim", action.EditObjects{Edits: edits})
	s.then(through, "claim", action.AwaitField{Object: edits[len(edits)-1].Object, Path: []string{"status", "phase"}, Value: "Bound"})
	return Compose(TaskRebind, cfg, caseName, s.steps, i18n.New("warning.rebind"))
}

// VeleroRestore makes the plan of Restores, each after the one before is complete.
func VeleroRestore(cfg cluster.Config, through string, restores []edit.Edit, caseName string, notes []i18n.Text) (Plan, error) {
	var s sequence
	for _, e := range restores {
		s.then(through, e.Object.Name, action.EditObjects{Edits: []edit.Edit{e}})
		s.then(through, e.Object.Name, action.AwaitField{Object: e.Object, Path: []string{"status", "phase"}, Value: "Completed"})
	}
	return Compose(TaskVelero, cfg, caseName, s.steps, append(notes, i18n.New("warning.velero"))...)
}
