package plan

import (
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/run/action"
	"github.com/salvor-project/salvor/internal/kube/edit"
)

// The tasks that restore volumes.
const (
	// TaskRebind binds a PVC to a different volume.
	TaskRebind Task = "rebind"
	// TaskVelero runs Velero restores.
	TaskVelero Task = "velero-restore"
)

// Rebind returns a plan that applies edits, the last of which creates a PVC, and waits until that PVC
// is bound.
func Rebind(cfg cluster.Config, through string, edits []edit.Edit, caseName string) (Plan, error) {
	var s sequence
	s.then(through, "claim", action.EditObjects{Edits: edits})
	s.then(through, "claim", action.AwaitField{Object: edits[len(edits)-1].Object, Path: []string{"status", "phase"}, Value: "Bound"})
	return Compose(TaskRebind, cfg, caseName, s.steps, i18n.New("warning.rebind"))
}

// VeleroRestore returns a plan that creates Velero Restore objects, each once the previous one has
// completed.
func VeleroRestore(cfg cluster.Config, through string, restores []edit.Edit, caseName string, notes []i18n.Text) (Plan, error) {
	var s sequence
	for _, e := range restores {
		s.then(through, e.Object.Name, action.EditObjects{Edits: []edit.Edit{e}})
		s.then(through, e.Object.Name, action.AwaitField{Object: e.Object, Path: []string{"status", "phase"}, Value: "Completed"})
	}
	return Compose(TaskVelero, cfg, caseName, s.steps, append(notes, i18n.New("warning.velero"))...)
}
