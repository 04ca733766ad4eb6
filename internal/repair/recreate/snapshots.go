package recreate

import (
	"cmp"
	"context"
	"strconv"
	"strings"

	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
)

// contentOf returns the VolumeSnapshotContent of a bound VolumeSnapshot. It is false for other objects.
func contentOf(o Object) (worklist.Ref, bool) {
	if !o.IsSnapshot() {
		return worklist.Ref{}, false
	}
	name := cmp.Or(edit.Text(o.Body, "status", "boundVolumeSnapshotContentName"), edit.Text(o.Body, "spec", "source", "volumeSnapshotContentName"))
	return worklist.Ref{Group: worklist.SnapshotGroup, Version: o.Version, Resource: "volumesnapshotcontents", Kind: "VolumeSnapshotContent", Name: name}, name != ""
}

func snapshotHandle(content map[string]any) string {
	return cmp.Or(edit.Text(content, "status", "snapshotHandle"), edit.Text(content, "spec", "source", "snapshotHandle"))
}

// SnapshotOf returns the PVC of which o is a usable VolumeSnapshot, and the time of its data in RFC 3339.
func SnapshotOf(o Object) (claim worklist.Need, taken string, ok bool) {
	if _, bound := contentOf(o); !bound || edit.Get(o.Body, "status", "readyToUse") != true {
		return worklist.Need{}, "", false
	}
	claim = worklist.Need{Group: "", Kind: "PersistentVolumeClaim", Namespace: o.Namespace, Name: edit.Text(o.Body, "spec", "source", "persistentVolumeClaimName")}
	return claim, edit.Text(o.Body, "status", "creationTime"), true
}

// importSnapshot makes a VolumeSnapshot or its content refer to the existing snapshot in the storage system.
// As they are stored, they would request a new one. Kubernetes calls such a pair pre-provisioned.
func importSnapshot(o Object) {
	content, isBound := contentOf(o)
	switch {
	case isBound:
		setField(o.Body, edit.Object{"volumeSnapshotContentName": content.Name}, "spec", "source")
	case o.IsSnapshotContent():
		setField(o.Body, edit.Object{"snapshotHandle": snapshotHandle(o.Body)}, "spec", "source")
		setField(o.Body, "Retain", "spec", "deletionPolicy")
		drop(o.Body, "spec", "volumeSnapshotRef", "uid")
		drop(o.Body, "spec", "volumeSnapshotRef", "resourceVersion")
		dropAnnotations(edit.Map(o.Body, "metadata"), "snapshot.storage.kubernetes.io/volumesnapshot-being-")
	default:
		return
	}
	delete(o.Body, "status")
	drop(o.Body, "metadata", "finalizers")
}

// importSuffix separates the name of a content from the number of its copy.
const importSuffix = "-salvor-"

// checkSnapshotContent makes sure that a VolumeSnapshot has a content to bind to. One that was bound
// before cannot be bound again, so it is copied under the first free name.
func (t *dryRun) checkSnapshotContent(ctx context.Context, out *Tried, o Object) (Why, error) {
	content, isBound := contentOf(o)
	if !isBound {
		return "", nil
	}
	old, there, err := t.Live(ctx, content)
	switch {
	case err != nil, !there && t.coming[content.ID()]:
		return "", err
	case !there, Terminating(old), snapshotHandle(old) == "":
		return WhyNoContent, nil
	}
	original, _, _ := strings.Cut(content.Name, importSuffix)
	for n, live := 1, old; there && !awaitsSnapshot(live, o.Ref); n++ {
		content.Name = original + importSuffix + strconv.Itoa(n)
		if live, there, err = t.Live(ctx, content); err != nil {
			return "", err
		}
	}
	setField(out.Body, content.Name, "spec", "source", "volumeSnapshotContentName")
	if !there {
		Prepare(Object{Ref: content, Body: old})
		setField(old, content.Name, "metadata", "name")
		setField(old, edit.Object{"namespace": o.Namespace, "name": o.Name}, "spec", "volumeSnapshotRef")
		out.related = append(out.related, Tried{Ref: content, Change: worklist.Created, Body: old})
	}
	return "", nil
}

func awaitsSnapshot(content map[string]any, snapshot worklist.Ref) bool {
	ref := edit.Map(content, "spec", "volumeSnapshotRef")
	return ref["uid"] == nil && ref["namespace"] == snapshot.Namespace && ref["name"] == snapshot.Name
}

// isSameSnapshot reports whether a VolumeSnapshot or a content stands for the same data as the live one,
// even if only one of them was imported.
func isSameSnapshot(o Object, live map[string]any) bool {
	if o.IsSnapshotContent() {
		return snapshotHandle(o.Body) == snapshotHandle(live)
	}
	wanted, isBound := contentOf(o)
	current, _ := contentOf(Object{Ref: o.Ref, Body: live})
	a, _, _ := strings.Cut(wanted.Name, importSuffix)
	b, _, _ := strings.Cut(current.Name, importSuffix)
	return isBound && a == b
}
