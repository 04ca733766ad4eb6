package recreate

import (
	"cmp"
	"context"
	"net/http"
	"reflect"
	"slices"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/kube/client"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
)

// Write turns one version of an object into another. From is nil for a creation, and To for a deletion.
type Write struct {
	worklist.Ref
	Edit
	// Recreates is true if the object is deleted and created again for that.
	Recreates bool
	// WithTarget is true if an autoscaler is created by the same plan as its StatefulSet.
	WithTarget bool `json:"-"`
	// AsDeleted is from the Object that is created.
	AsDeleted map[string]any `json:",omitzero"`
}

// AsWrite returns the write that makes the edit in a way: in place, by a deletion, or by a deletion and a creation.
func (e Edit) AsWrite(r worklist.Ref, how worklist.Change) Write {
	return Write{Ref: r, Edit: e, Recreates: how == worklist.Recreated}
}

func (w Write) changes(path ...string) bool {
	return !reflect.DeepEqual(edit.Get(w.From, path...), edit.Get(w.To, path...))
}

func (w Write) deletes() bool { return w.To == nil || w.Recreates }

// cascades reports whether the garbage collector deletes what the object owns.
func (w Write) cascades() bool { return w.deletes() && !w.OrphansPods() }

// StartsPods reports whether a workload gets new pods.
func (w Write) StartsPods() bool {
	if w.deletes() {
		return w.Recreates && w.BecomesReady()
	}
	rollsOut := w.changes("spec", "template") && !isRolloutPaused(w.To) || w.changes("spec", "replicas")
	return w.Is("apps/Deployment", "apps/StatefulSet", "apps/DaemonSet") && rollsOut
}

// OrphansPods reports whether a recreated StatefulSet leaves its pods to its successor. That cannot adopt pods with
// other labels, another subdomain or other volumes.
func (w Write) OrphansPods() bool {
	fitsPods := !w.changes("spec", "selector") && !w.changes("spec", "serviceName") && slices.Equal(claimTemplates(w.From), claimTemplates(w.To))
	return w.Recreates && w.Is("apps/StatefulSet") && fitsPods
}

// Destroys names the data that Kubernetes deletes because of a write, which no rollback brings back. It is zero if
// there is none. Every writer of objects asks it. planned are the writes of autoscalers and PVCs that precede this one.
// If the user may not read the objects that decide this, the write counts as a loss.
func (a *API) Destroys(ctx context.Context, w Write, planned ...Write) (i18n.Text, error) {
	near, err := a.surroundingsOf(ctx, w, planned)
	if err != nil {
		return w.unchecked(err)
	}
	return w.destroys(near), nil
}

// unchecked is the result for a write whose surroundings could not be read.
func (w Write) unchecked(err error) (i18n.Text, error) {
	if client.HasStatus(err, http.StatusForbidden) {
		return i18n.Textf("any data that depends on %s (the check was refused: %s)", w.String(), i18n.ErrorText(err)), nil
	}
	return i18n.Text{}, i18n.Errorf("check which data depends on %s: %w", w.Ref, err)
}

// surroundings are the other objects on which the consequences of a write depend.
type surroundings struct {
	// claims has PVCs by name: those in the object's namespace, or the one of a volume.
	claims map[string]map[string]any
	// restored names the PVCs of that namespace that the same plan brings back with their data.
	restored []string
	// owners own the existing PVCs, directly or through each other.
	owners []map[string]any
	// pods are those of a StatefulSet's namespace, and autoscalers those that scale it.
	pods        map[string]map[string]any
	autoscalers []Write
	// target is the StatefulSet that an autoscaler scales.
	target Object
}

func (a *API) surroundingsOf(ctx context.Context, w Write, planned []Write) (near surroundings, err error) {
	switch target, isAutoscaler := w.ScaledSet(); {
	case isAutoscaler:
		near.target.Ref = target
		near.target.Body, _, err = a.Live(ctx, target)
	case w.IsVolume():
		if claim, isReserved := ClaimOf(w.From); isReserved && w.enablesReclaim() {
			near.claims = map[string]map[string]any{}
			near.claims[claim.Name], _, err = a.Live(ctx, claim)
		}
	case w.cascades():
		if !w.managesData() {
			return a.dependentsIn(ctx, w.Namespace)
		}
	case w.Is("apps/StatefulSet") && deletesClaims(w.To, "whenScaled"):
		var errs [3]error
		near.claims, errs[0] = a.byName(ctx, w.Namespace, "persistentvolumeclaims")
		near.pods, errs[1] = a.byName(ctx, w.Namespace, "pods")
		near.autoscalers, errs[2] = a.autoscalersOf(ctx, w.Ref, planned)
		near.restored, err = restoredClaims(w.Namespace, planned), cmp.Or(errs[:]...)
	}
	return near, err
}

// byName returns the metadata of a core resource's objects in a namespace.
func (a *API) byName(ctx context.Context, namespace, resource string) (map[string]map[string]any, error) {
	all, err := a.Metadata(ctx, worklist.Ref{Version: "v1", Resource: resource, Namespace: namespace}.Collection())
	index := map[string]map[string]any{}
	for _, o := range all {
		index[edit.Text(o, "metadata", "name")] = o
	}
	return index, err
}

func (w Write) destroys(near surroundings) i18n.Text {
	switch {
	case w.cascades():
		return w.deletedWith(near)
	case w.Is("apps/StatefulSet"):
		return w.scaledAway(near)
	case near.target.Body != nil:
		return w.autoscaledAway(near.target)
	case w.IsVolume() && w.enablesReclaim() && isUnused(w.From, near):
		return i18n.Textf("the disk of %s, whose PVC is gone", w.String())
	case w.IsSnapshotContent() && w.changes("spec", "deletionPolicy"):
		isReleased := Terminating(w.From) || edit.Get(w.From, "metadata", "annotations", "snapshot.storage.kubernetes.io/volumesnapshot-being-deleted") != nil
		if isReleased && edit.Text(w.To, "spec", "deletionPolicy") != "Retain" {
			return i18n.Textf("the snapshot of %s", w.String())
		}
	}
	return i18n.Text{}
}

// enablesReclaim reports whether an existing volume gets a policy under which it is erased when it is released.
func (w Write) enablesReclaim() bool {
	const policy = "persistentVolumeReclaimPolicy"
	return w.From != nil && w.changes("spec", policy) && edit.Text(w.To, "spec", policy) != "Retain"
}

// isUnused reports whether a volume is released, or will be. It stays Bound for as long as its PVC is being deleted.
func isUnused(volume map[string]any, near surroundings) bool {
	if phase := edit.Text(volume, "status", "phase"); phase != "Bound" {
		return phase != "Available"
	}
	claim := near.claims[edit.Text(volume, "spec", "claimRef", "name")]
	uid, _ := Identity(claim)
	return Terminating(claim) || uid != edit.Text(volume, "spec", "claimRef", "uid")
}

// managesData reports whether a deleted object may take data with it, whatever it owns. The operator of a custom
// resource may delete the volumes and databases that it manages.
func (w Write) managesData() bool {
	return w.HoldsData() || w.Custom() || deletesClaims(w.From, "whenDeleted")
}

// deletedWith names the data that goes with an object. The garbage collector deletes the PVCs that it owns, also through
// other objects, such as a StatefulSet with whenDeleted: Delete.
func (w Write) deletedWith(near surroundings) i18n.Text {
	if w.managesData() {
		return i18n.Textf("%s with any data that it holds or manages", w.String())
	}
	return claimsOf(w.Ref, near.claimsUnder(Object{Ref: w.Ref, Body: w.From}))
}

func intAt(body map[string]any, path ...string) int {
	n, _ := number(edit.Get(body, path...))
	return n
}
