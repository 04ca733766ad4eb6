package plan

import (
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
)

// TaskUndelete recreates deleted Kubernetes objects.
const TaskUndelete Task = "undelete"

// TaskUndo undoes changes to Kubernetes objects.
const TaskUndo Task = "undo"

// FieldManager returns the field manager name under which a case writes objects. It identifies the
// objects that the case created.
func FieldManager(caseName string) string { return "salvor-" + caseName }

// ObjectRestore is what an undelete does.
type ObjectRestore struct {
	Mode worklist.Mode
	// Objects are written in order. List takes their place if they are too many for a plan.
	Objects []worklist.Item
	List    worklist.List
	// Rebindings follow the objects, so that the restarted pods find their Secrets.
	Rebindings []worklist.Rebinding
	// Workloads must become ready within Wait.
	Workloads []worklist.Ref
	Wait      cluster.Duration
	// ReplacesPods lets the wait delete the outdated pods that their controllers keep, of those in Restarted also the ready ones.
	ReplacesPods bool
	Restarted    []worklist.Ref
	// Destroyed names the data that Kubernetes deletes because of the writes.
	Destroyed []i18n.Text
	// Omitted lists the requested objects that cannot be restored.
	Omitted []string
	// Unproven says why the objects cannot be trusted, if their source has failed its checksum.
	Unproven i18n.Text
	// UntrustedSigner is set if the source is an untrusted backup.
	UntrustedSigner string
	// EmptyVolumes counts the PVCs that get none of their data, and Overwritten the objects that are changed.
	EmptyVolumes, Overwritten int
	// Paused counts the objects that are paused until all others exist.
	Paused int
}

// keepsPaused reports whether the pause must outlast the plan. A controller that saw an object without its
// dependents would replace their machines or cloud resources.
func (r ObjectRestore) keepsPaused() bool { return r.Paused > 0 && len(r.Omitted) > 0 }

// Undelete returns a plan that restores objects through the API server on host. Their contents must be
// copied to that host first.
func Undelete(cfg cluster.Config, host string, r ObjectRestore, caseName string) (Plan, error) {
	return r.plan(TaskUndelete, cfg, host, caseName)
}

// Undo is Undelete for the objects of an undo.
func Undo(cfg cluster.Config, host string, r ObjectRestore, caseName string) (Plan, error) {
	return r.plan(TaskUndo, cfg, host, caseName)
}

func (r ObjectRestore) plan(task Task, cfg cluster.Config, host, caseName string) (Plan, error) {
	p, err := Compose(task, cfg, caseName, r.steps(cfg, host, caseName), r.warnings()...)
	if err != nil || len(r.Destroyed) == 0 {
		return p, err
	}
	amount := cluster.Unknown[int64]("the plan deletes %s, which no rollback brings back", i18n.Join(r.Destroyed, "; "))
	p.Loss = selection.Loss{Revisions: amount, Objects: amount}
	return p.sealed()
}

func (r ObjectRestore) steps(cfg cluster.Config, host, caseName string) []Step {
	h, _ := cfg.Host(host)
	work := worklist.ListedWork{List: r.List, From: FetchedDir(h, caseName), Aside: replacedDir(h, caseName), Manager: FieldManager(caseName),
		KeepPaused: r.keepsPaused()}
	var s sequence
	if r.List.Count > 0 {
		s.then(host, host, action.MakeListedObjects{ListedWork: work})
	} else if len(r.Objects) > 0 {
		s.then(host, host, action.MakeObjects{Work: work.With(r.Objects)})
	}
	if len(r.Rebindings) > 0 {
		s.then(host, host, action.RebindClaims{Claims: r.Rebindings, Manager: work.Manager})
	}
	if len(r.Workloads) > 0 {
		s.then(host, host, action.AwaitWorkloads{Workloads: r.Workloads, Timeout: r.Wait, ReplacesPods: r.ReplacesPods, Restarted: r.Restarted})
		s.steps[len(s.steps)-1].Optional = r.ReplacesPods // the writes are done, so it is for the verification to fail
	}
	return s.steps
}

func (r ObjectRestore) warnings() []i18n.Text {
	all := omittedWarnings(r.Omitted)
	if r.keepsPaused() {
		all = append(all, i18n.New("undelete.warning.paused",
			"Cluster API and Crossplane objects that stay paused: %d. To lift the pause, fix or --exclude what is not restored, and repeat the command.", r.Paused))
	}
	if r.UntrustedSigner != "" {
		all = append(all, UntrustedWarning(r.UntrustedSigner))
	}
	if !r.Unproven.IsZero() {
		all = append(all, i18n.New(restoresUnproven, "The restored objects are UNPROVEN: %s.", r.Unproven))
	}
	if r.Mode.ProtectsSource() {
		all = append(all, i18n.New(copiesCluster,
			"This is a copy, with the source's Secrets: its pods can reach the same external services."))
	}
	if r.Mode == worklist.Replacement {
		all = append(all, i18n.New(replacesCluster,
			"Salvor has not checked that the source is gone. If its nodes still run, both clusters use the same volumes and cloud resources."))
	}
	if r.EmptyVolumes > 0 {
		all = append(all, i18n.New(emptiesVolumes, "PVCs with a new, EMPTY volume: %d.", r.EmptyVolumes))
	}
	if len(r.Rebindings) > 0 {
		all = append(all, i18n.New(rebindsClaims,
			"Data written since the PVCs were recreated stays on their current volumes, which are detached."))
	}
	if r.Overwritten > 0 && len(r.Destroyed) == 0 {
		all = append(all, i18n.New(overwritesObjects, "Existing objects that are changed: %d. A rollback reverts them.", r.Overwritten))
	}
	return all
}

func omittedWarnings(omitted []string) []i18n.Text {
	const shown = 20
	if len(omitted) == 0 {
		return nil
	}
	names := strings.Join(omitted[:min(len(omitted), shown)], ", ")
	if len(omitted) > shown {
		names += ", …"
	}
	return []i18n.Text{i18n.New(omitsObjects, "Requested objects that are NOT restored (%d): %s.", len(omitted), names)}
}

// operatorWarnings lists the kinds of custom resources that steps delete, because Salvor cannot
// control how their operators react.
func operatorWarnings(steps []Step) []i18n.Text {
	var kinds []string
	for _, s := range steps {
		switch a := s.Action.(type) {
		case action.TakeObjectsBack:
			kinds = append(kinds, worklist.CustomKinds(a.Objects)...)
		case action.RemoveListedObjects:
			kinds = append(kinds, a.List.CustomKinds...)
		}
	}
	if len(kinds) == 0 {
		return nil
	}
	slices.Sort(kinds)
	return []i18n.Text{i18n.New(upsetsOperators,
		"Custom resources will be deleted (%s). Their operator may then delete the volumes and databases it manages for them, with all their old and new DATA. Back that data up first.",
		strings.Join(slices.Compact(kinds), ", "))}
}
