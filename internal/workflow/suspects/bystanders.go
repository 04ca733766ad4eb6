package suspects

import (
	"fmt"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/repair/changes"
	"github.com/salvor-project/salvor/internal/repair/recreate"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
)

// A bystander is a changed object to which no reference leads from the link, such as a Node with a new taint.
// It may still be the cause, so its undo is a guess that comes after the dependencies.

// addBystanders adds the changed objects that can affect the link's workloads.
func (f *finder) addBystanders(list []changes.Change) {
	f.bystanders = map[worklist.Need]bool{}
	for _, c := range list {
		if _, isDependency := f.users[c.Object.ID()]; !isDependency && f.canAffectWorkloads(c.Object) {
			f.bystanders[c.Object.ID()] = true
			f.add(c.Object.ID(), f.workloads...)
		}
	}
}

// canAffectWorkloads reports whether an object is in a workload's namespace or in none. A Node counts only
// while a workload finds no place for its pods.
func (f *finder) canAffectWorkloads(r worklist.Ref) bool {
	if r.Is("/Node") {
		return slices.ContainsFunc(f.workloads, f.isUnplaced)
	}
	return !r.HoldsData() && slices.ContainsFunc(f.workloads, func(w worklist.Ref) bool { return r.Namespace == "" || r.Namespace == w.Namespace })
}

// isUnplaced reports whether a workload has a pod that cannot be scheduled, or is a DaemonSet that fits no node.
func (f *finder) isUnplaced(workload worklist.Ref) bool {
	fitsNoNode := func(w recreate.Object) bool {
		return w.Kind == "DaemonSet" && fmt.Sprint(edit.Get(w.Body, "status", "desiredNumberScheduled")) == "0"
	}
	return slices.ContainsFunc(f.list(workload), fitsNoNode) || slices.ContainsFunc(f.podsOf(workload), func(pod recreate.Object) bool {
		return edit.Text(pod.Body, "status", "conditions", "type=PodScheduled", "status") == "False"
	})
}

// isSafeGuess reports whether the undo of a change to a bystander only changes how many pods run, where, or which of them
// get traffic. Any other field may be a security fix or a credential, or have an operator that acts on it.
func isSafeGuess(c changes.Change) bool {
	isSafe := func(f changes.Field) bool {
		isBelow := func(paths ...string) bool {
			return slices.ContainsFunc(paths, func(path string) bool { return strings.HasPrefix(f.Path, path) })
		}
		switch {
		case f.Secret:
			return false
		case c.Object.Is("/Node"): // the undo must not taint or cordon it
			return isBelow("metadata.labels") || isBelow("spec.taints", "spec.unschedulable") && f.Old == "" && f.New != ""
		}
		return isBelow("spec.replicas", "spec.selector", "spec.template.spec.nodeSelector", "spec.template.spec.affinity")
	}
	isSafeKind := c.Object.Is("/Node", "/Service", "apps/DaemonSet", "apps/Deployment")
	return c.Action == changes.Changed && isSafeKind && !slices.ContainsFunc(c.Fields, func(f changes.Field) bool { return !isSafe(f) })
}

// closesNode reports whether a change may be why a pod cannot be scheduled, as a taint or a cordon is. That is no mere guess.
func closesNode(c changes.Change) bool {
	return c.Object.Is("/Node") && isSafeGuess(c) && slices.ContainsFunc(c.Fields, func(f changes.Field) bool { return strings.HasPrefix(f.Path, "spec.") })
}
