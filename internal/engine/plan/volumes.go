package plan

import (
	"cmp"
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/repair/volumes"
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
	return rebindAfter(sequence{}, cfg, through, edits, caseName)
}

// RebindToSnapshot is like Rebind, but hooks.createVolume first creates the disk. handlePath is the
// field of the new PersistentVolume that receives the disk's ID.
func RebindToSnapshot(cfg cluster.Config, through string, to volumes.Disk, handlePath []string, edits []edit.Edit, caseName string) (Plan, error) {
	host := cmp.Or(cfg.Hooks.Host, through)
	if n, _ := cfg.Node(host); n.API == "" {
		return Plan{}, i18n.Errorf("%w: hooks.createVolume must run on a host with an API server, but hooks.host is %s; create the disk yourself and pass --handle", ErrRefused, host)
	}
	i := slices.IndexFunc(edits, func(e edit.Edit) bool { return e.Op == edit.Add }) // the volume precedes its PVC
	create := action.CreateVolume{Command: volumes.CreateCommand(cfg.Hooks.CreateVolume, to, caseName), Volume: edits[i], HandlePath: handlePath}
	create.Volume.If = slices.DeleteFunc(slices.Clone(create.Volume.If), func(f edit.Field) bool { return slices.Equal(f.Path, handlePath) })
	var s sequence
	s.then(host, "disk", create)
	return rebindAfter(s, cfg, through, slices.Concat(edits[:i], edits[i+1:]), caseName, i18n.New(restoresDisk,
		"The new disk in %[2]s lacks everything written after %[1]s. Salvor never deletes either disk.", to.Snapshot, to.Zone))
}

func rebindAfter(s sequence, cfg cluster.Config, through string, edits []edit.Edit, caseName string, notes ...i18n.Text) (Plan, error) {
	s.then(through, "claim", action.EditObjects{Edits: edits})
	s.then(through, "claim", action.AwaitField{Object: edits[len(edits)-1].Object, Path: []string{"status", "phase"}, Value: "Bound"})
	return Compose(TaskRebind, cfg, caseName, s.steps, append(notes, i18n.New("warning.rebind",
		"Salvor has not checked the contents of that disk. Afterwards, scale the workload up and check it with `salvor workloads apps`."))...)
}

// VeleroRestore returns a plan that creates Velero Restore objects, each once the previous one has
// completed.
func VeleroRestore(cfg cluster.Config, through string, restores []edit.Edit, caseName string, notes []i18n.Text) (Plan, error) {
	var s sequence
	for _, e := range restores {
		s.then(through, e.Object.Name, action.EditObjects{Edits: []edit.Edit{e}})
		s.then(through, e.Object.Name, action.AwaitField{Object: e.Object, Path: []string{"status", "phase"}, Value: "Completed",
			Final: []string{"PartiallyFailed", "Failed", "FailedValidation"}})
	}
	notes = slices.Concat(notes, omittedWarnings(volumes.NotRestored(notes)))
	return Compose(TaskVelero, cfg, caseName, s.steps, append(notes, i18n.New("warning.velero",
		"Salvor stops waiting after two minutes, but Velero continues; run `salvor case resume` to keep waiting. A rollback does not remove what Velero has restored."))...)
}
