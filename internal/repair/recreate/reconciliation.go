package recreate

import (
	"encoding/json"

	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
)

// restoringAnnotation marks an object whose controller is paused until a restore has written all objects.
// Its value is the JSON that the pause field had before. It is set and removed in the same request as the
// pause, so the object itself shows what an interrupted restore has left to do.
const restoringAnnotation = "salvor/paused-until-restored"

// pauseField is a field that makes a controller ignore an object while it has the given value.
type pauseField struct {
	path  []string
	value any
}

// pauseFieldOf returns how to pause an object whose controller would replace machines or cloud resources
// if it saw the object before its dependents. It returns false for all other objects.
func pauseFieldOf(o Object) (pauseField, bool) {
	const capi = "cluster.x-k8s.io"
	has := func(path ...string) bool { return edit.Get(o.Body, path...) != nil }
	annotation := func(name string) pauseField { return pauseField{[]string{"metadata", "annotations", name}, "true"} }
	switch {
	case !o.Custom():
	// This pauses all objects of the Cluster (sigs.k8s.io/cluster-api util/annotations, IsPaused).
	case o.Is(capi + "/Cluster"):
		return pauseField{[]string{"spec", "paused"}, true}, true
	// Their Cluster may still exist, and is then not written.
	case o.Is(capi+"/Machine", capi+"/MachineSet", capi+"/MachineDeployment", capi+"/MachinePool"),
		o.Group == "controlplane."+capi && has("spec", "replicas"):
		return annotation(capi + "/paused"), true
	// Crossplane's claims and composite resources have user-defined kinds. Version 2 nests their common fields.
	case has("spec", "compositionRef", "name"), has("spec", "crossplane", "compositionRef", "name"):
		return annotation("crossplane.io/paused"), true
	}
	return pauseField{}, false
}

// NeedsPause reports whether an object's controller must wait until all objects have been restored.
func NeedsPause(o Object) bool {
	_, needed := pauseFieldOf(o)
	return needed
}

// PauseUntilRestored returns a paused copy of an object's body, or the body itself unless NeedsPause is true.
// mergedInto is the live object if it keeps the fields that the body lacks, and otherwise nil.
func PauseUntilRestored(o Object, mergedInto map[string]any) map[string]any {
	field, needed := pauseFieldOf(o)
	if !needed {
		return o.Body
	}
	former := edit.Get(o.Body, field.path...)
	if former == nil {
		former = edit.Get(withoutRestorePause(o.Ref, mergedInto), field.path...)
	}
	text, _ := json.Marshal(former) // it came from JSON
	body := copyOf(o.Body)
	setField(body, field.value, field.path...)
	setField(body, string(text), "metadata", "annotations", restoringAnnotation)
	return body
}

// IsPausedUntilRestored reports whether a live object still has the pause of a restore.
func IsPausedUntilRestored(live map[string]any) bool {
	return edit.Get(live, "metadata", "annotations", restoringAnnotation) != nil
}

// UnpausePatch returns the JSON merge patch that undoes PauseUntilRestored on a live object.
func UnpausePatch(r worklist.Ref, live map[string]any) map[string]any {
	uid, _ := Identity(live)
	patch := edit.Object{"metadata": edit.Object{"uid": uid, "annotations": edit.Object{restoringAnnotation: nil}}}
	if path, former, isSet := formerPause(r, live); isSet {
		parent, name := path[:len(path)-1], path[len(path)-1]
		if edit.Map(patch, parent...) == nil {
			patch[parent[0]] = edit.Object{}
		}
		edit.Map(patch, parent...)[name] = former // null removes it
	}
	return patch
}

// withoutRestorePause returns an object as it will be once the pause of a restore is lifted. It does
// not modify body.
func withoutRestorePause(r worklist.Ref, body map[string]any) map[string]any {
	if !IsPausedUntilRestored(body) {
		return body
	}
	out := Object{Ref: r, Body: copyOf(body)}
	removeRestorePause(out)
	return out.Body
}

func removeRestorePause(o Object) {
	if !IsPausedUntilRestored(o.Body) {
		return
	}
	if path, former, isSet := formerPause(o.Ref, o.Body); isSet {
		setField(o.Body, former, path...)
	}
	drop(o.Body, "metadata", "annotations", restoringAnnotation)
}

// formerPause returns an object's pause field, and its value before the restore. It returns false if
// another client has changed the field or the annotation since.
func formerPause(r worklist.Ref, body map[string]any) (path []string, former any, isSet bool) {
	field, needed := pauseFieldOf(Object{Ref: r, Body: body})
	err := json.Unmarshal([]byte(edit.Text(body, "metadata", "annotations", restoringAnnotation)), &former)
	return field.path, former, needed && err == nil && edit.Get(body, field.path...) == field.value
}
