package recreate

import (
	"context"
	"net/http"
	"strings"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/kube/client"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
)

// ClaimOf returns the PVC that a PersistentVolume is bound to or reserved for, if any.
func ClaimOf(volume map[string]any) (worklist.Ref, bool) {
	ref := edit.Map(volume, "spec", "claimRef")
	return worklist.Ref{Version: "v1", Resource: "persistentvolumeclaims", Kind: "PersistentVolumeClaim",
		Namespace: edit.Text(ref, "namespace"), Name: edit.Text(ref, "name")}, ref != nil
}

// ClassOf returns a PVC's StorageClass. It returns the zero Ref if there is none, and for other objects.
func ClassOf(o Object) worklist.Ref {
	name := edit.Text(o.Body, "spec", "storageClassName")
	if !o.IsClaim() || name == "" {
		return worklist.Ref{}
	}
	return worklist.Ref{Group: "storage.k8s.io", Version: "v1", Resource: "storageclasses", Kind: "StorageClass", Name: name}
}

// mayGetSourceDirectory reports whether a copy's new volume comes from a class in the target that reuses directories.
func (t *dryRun) mayGetSourceDirectory(ctx context.Context, o Object) (bool, error) {
	if t.Mode != worklist.Copy || o.Hold == "" || o.SourceClass.Name == "" {
		return false, nil
	}
	live, _, err := t.Live(ctx, o.SourceClass)
	return reusesDirectories(Object{Ref: o.SourceClass, Body: live}), err
}

// IsAvailableTo reports whether a live PersistentVolume, which may be nil, can be bound to a PVC.
func IsAvailableTo(volume map[string]any, claim worklist.Ref) bool {
	if volume == nil || Terminating(volume) {
		return false
	}
	owner, isReserved := ClaimOf(volume)
	return !isReserved || owner.ID() == claim.ID()
}

// formerVolume returns a PVC's volume if it is live, and whether the PVC can have it back.
func (t *dryRun) formerVolume(ctx context.Context, claim, volume worklist.Ref) (live map[string]any, usable bool, err error) {
	live, there, err := t.Live(ctx, volume)
	if !there {
		return nil, t.coming[volume.ID()], err
	}
	return live, IsAvailableTo(live, claim), err
}

// checkClaimVolume decides which volume a missing PVC gets, or returns why it is skipped. It gets an
// empty one only in a copy, or if it was requested by name.
func (t *dryRun) checkClaimVolume(ctx context.Context, out *Tried, o Object) (Why, error) {
	volume, bound := worklist.VolumeOf(o.Ref, o.Body)
	if !bound {
		return "", nil
	}
	live, usable, err := t.formerVolume(ctx, o.Ref, volume)
	switch {
	case err != nil:
		return "", err
	case usable && o.Hold != "": // the target's PersistentVolume of that name may be the source's disk
		return WhyHeld, nil
	case usable:
		out.Data = DataKept
		isPrepared := edit.Text(live, "spec", "claimRef", "uid") == "" && edit.Text(live, "spec", "persistentVolumeReclaimPolicy") == "Retain"
		if live != nil && !isPrepared {
			out.related = append(out.related, Tried{Ref: volume, Change: worklist.Kept, Notes: []i18n.Text{i18n.New("undelete.note.kept",
				"waits for its PVC again, and will no longer be deleted with it (Retain)")}})
		}
	case o.Hold != "" && t.Mode == worklist.Copy:
		t.requestNewVolume(out, o)
	case o.Hold != "":
		return WhyHeld, nil
	case o.Named:
		drop(out.Body, "spec", "volumeName")
		out.Data, out.Notes = DataEmpty, append(out.Notes, i18n.New("undelete.note.empty-volume",
			"gets a new, EMPTY volume: the old one (%s) is not available", volume.Name))
	case t.Mode.Relocates():
		return WhyNoVolume, nil
	default:
		return WhyVolumeGone, nil
	}
	return "", nil
}

// requestNewVolume makes a PVC ask for a volume of its own, with the data of its snapshot if it has one.
func (t *dryRun) requestNewVolume(out *Tried, o Object) {
	for _, field := range []string{"volumeName", "selector", "dataSource", "dataSourceRef"} {
		drop(out.Body, "spec", field)
	}
	dropAnnotations(edit.Map(out.Body, "metadata"), "volume.kubernetes.io/storage-provisioner", "volume.beta.kubernetes.io/storage-provisioner")
	out.Data = DataEmpty
	if t.coming[o.Snapshot] {
		setField(out.Body, edit.Object{"apiGroup": worklist.SnapshotGroup, "kind": o.Snapshot.Kind, "name": o.Snapshot.Name}, "spec", "dataSource")
		out.Data, out.Detail = DataSnapshot, o.Snapshot.Name
	}
}

// tryRebind determines what would happen to a PVC that exists, but not on its former volume.
func (t *dryRun) tryRebind(ctx context.Context, o Object, volume worklist.Ref, live map[string]any) (Tried, error) {
	_, usable, err := t.formerVolume(ctx, o.Ref, volume)
	switch {
	case err != nil:
		return Tried{}, err
	case o.Hold != "" && t.Mode == worklist.Copy:
		return skipped(WhyTarget, ""), nil
	case !usable:
		return skipped(WhyOtherVolume, volume.Name), nil
	case !t.Rebind:
		return skipped(WhyRebind, volume.Name), nil
	}
	if _, unmanaged, err := t.PodsUsing(ctx, o.Ref); err != nil || !unmanaged.IsZero() {
		return Tried{Why: WhyInUse, Detail: unmanaged.String(), DetailText: unmanaged}, err
	}
	Clean(Object{Ref: o.Ref, Body: live})
	wanted := copyOf(live) // its current labels and owners still apply
	wanted["spec"] = o.Body["spec"]
	_, _, err = t.Create(ctx, o.Collection(), wanted, client.WriteOptions{Manager: t.Manager, Dry: true})
	return interpretRebind(Tried{Change: worklist.Rebound, Data: DataKept, Rebinding: &worklist.Rebinding{Claim: o.Ref, From: live, To: wanted}}, err)
}

// interpretRebind evaluates the dry run of a PVC while the one that it replaces still exists.
func interpretRebind(out Tried, err error) (Tried, error) {
	switch {
	case client.HasStatus(err, http.StatusConflict): // the name is checked after validation and admission
		return out, nil
	case client.HasStatus(err, http.StatusForbidden) && strings.Contains(err.Error(), "exceeded quota"):
		out.Notes = append(out.Notes, i18n.Textf("may exceed its quota, which still counts the PVC that it replaces"))
		return out, nil
	}
	return interpret(out, err, true)
}

// PodsUsing returns the pods that keep a PVC from being deleted. unmanaged is set if one of them
// would not be recreated.
func (a *API) PodsUsing(ctx context.Context, claim worklist.Ref) (pods []Object, unmanaged i18n.Text, err error) {
	r := worklist.Ref{Version: "v1", Resource: "pods", Kind: "Pod", Namespace: claim.Namespace}
	all, err := a.List(ctx, r.Collection())
	for _, body := range all {
		r.Name = edit.Text(body, "metadata", "name")
		pod := Object{Ref: r, Body: body}
		if pod.PodSpec()["nodeName"] == nil || len(pod.usedClaims([]string{claim.Name})) == 0 {
			continue
		}
		pods = append(pods, pod)
		if !isRecreatedByController(pod) && !Terminating(body) {
			unmanaged = i18n.Textf("pod %s uses the PVC, and no controller would recreate it: delete the pod first", r.Name)
		}
	}
	return pods, unmanaged, err
}

// Data is what a restored PVC contains.
type Data string

// The values of Data. They are stable.
const (
	// DataKept means that the PVC is bound to its former volume.
	DataKept Data = "former-volume"
	// DataSnapshot means that it gets a new volume from a VolumeSnapshot.
	DataSnapshot Data = "snapshot"
	// DataEmpty means that it gets a new, empty volume.
	DataEmpty Data = "empty"
)
