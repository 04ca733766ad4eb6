package recreate

import (
	"fmt"
	"slices"

	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
)

// Reference is an object that another one refers to.
type Reference struct {
	worklist.Need
	importance importance
}

// importance decides what happens if a referenced object is missing.
type importance int

const (
	optional importance = iota // nothing
	expected                   // the plan has a note
	required                   // pods cannot start, so the restore is incomplete
)

// Needs returns an object's dependencies: its namespace, its CRD, and what its fields refer to. They
// do not all have to exist.
func Needs(o Object) []Reference {
	f := finder{Object: o, found: map[worklist.Need]importance{}}
	f.add(namespaceOf(o.Ref).ID(), optional)
	for _, claim := range templateClaims(o) {
		f.add(claim, optional)
	}
	if volume, bound := worklist.VolumeOf(o.Ref, o.Body); bound {
		f.add(volume.ID(), optional)
	}
	if content, bound := contentOf(o); bound {
		f.add(content.ID(), optional)
	}
	f.searchObject()
	out := make([]Reference, 0, len(f.found))
	for n, level := range f.found {
		out = append(out, Reference{n, level})
	}
	slices.SortFunc(out, func(a, b Reference) int { return Compare(a.Ref(), b.Ref()) })
	return out
}

// Owners returns an object's owners. Each is listed twice, because it may be cluster-scoped.
func Owners(o Object) (all []worklist.Need) {
	for _, w := range owners(o.Body, o.Namespace) {
		all = append(all, w.Need, worklist.Need{Group: w.Group, Kind: w.Kind, Namespace: "", Name: w.Name})
	}
	return all
}

// Awaited returns what must not be created after o: its owners, which it would not be linked to, and
// its PVCs and volumes, which would be replaced by empty ones.
func Awaited(o Object) []worklist.Need {
	out := templateClaims(o)
	if volume, bound := worklist.VolumeOf(o.Ref, o.Body); bound {
		out = append(out, volume.ID())
	}
	if isAccountToken(o) { // it would be deleted again
		out = append(out, worklist.Need{Group: "", Kind: "ServiceAccount", Namespace: o.Namespace, Name: accountOf(o)})
	}
	return append(out, Owners(o)...)
}

// templateClaims returns the PVCs that a StatefulSet creates for its pods.
func templateClaims(o Object) []worklist.Need {
	if !o.Is("apps/StatefulSet") {
		return nil
	}
	var out []worklist.Need
	replicas, first := 1, 0
	if n, ok := number(edit.Get(o.Body, "spec", "replicas")); ok {
		replicas = n
	}
	if n, ok := number(edit.Get(o.Body, "spec", "ordinals", "start")); ok {
		first = n
	}
	for _, t := range edit.List(o.Body, "spec", "volumeClaimTemplates") {
		for i := range min(replicas, 10000) {
			out = append(out, worklist.Need{Kind: "PersistentVolumeClaim", Namespace: o.Namespace, Name: fmt.Sprintf("%s-%s-%d", edit.Text(t, "metadata", "name"), o.Name, first+i)})
		}
	}
	return out
}

// SurvivesDeletion is false for a PersistentVolume or a VolumeSnapshotContent whose data is deleted along
// with it, and true for every other object.
func SurvivesDeletion(o Object) bool {
	if o.IsSnapshotContent() {
		return edit.Text(o.Body, "spec", "deletionPolicy") == "Retain"
	}
	return !o.IsVolume() || edit.Text(o.Body, "spec", "persistentVolumeReclaimPolicy") == "Retain"
}
