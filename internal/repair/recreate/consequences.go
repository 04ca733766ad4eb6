package recreate

import (
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
)

// Consequences are what Kubernetes does because of a write.
type Consequences struct {
	// Destroys names the data that is deleted, which no rollback brings back. It is zero if there is none.
	Destroys i18n.Text
	// StartsPods is true if a workload gets new pods.
	StartsPods bool
}

// ConsequencesOf judges a write that turns one version of an object into another. from is nil for a creation, and
// to for a deletion.
func ConsequencesOf(r worklist.Ref, from, to map[string]any) Consequences {
	if to == nil {
		return Consequences{Destroys: deletedWith(r, from)}
	}
	changes := func(path ...string) bool { return !reflect.DeepEqual(edit.Get(from, path...), edit.Get(to, path...)) }
	rollsOut := changes("spec", "template") && !isRolloutPaused(to) || changes("spec", "replicas")
	c := Consequences{StartsPods: r.Is("apps/Deployment", "apps/StatefulSet", "apps/DaemonSet") && rollsOut}
	switch {
	case from == nil:
	case r.IsVolume() && changes("spec", "persistentVolumeReclaimPolicy"):
		isUnused := !slices.Contains([]string{"Bound", "Available"}, edit.Text(from, "status", "phase"))
		if isUnused && edit.Text(to, "spec", "persistentVolumeReclaimPolicy") != "Retain" {
			c.Destroys = i18n.Textf("the disk of %s, whose PVC is gone", r.String())
		}
	case r.IsSnapshotContent() && changes("spec", "deletionPolicy"):
		isReleased := Terminating(from) || edit.Get(from, "metadata", "annotations", "snapshot.storage.kubernetes.io/volumesnapshot-being-deleted") != nil
		if isReleased && edit.Text(to, "spec", "deletionPolicy") != "Retain" {
			c.Destroys = i18n.Textf("the snapshot of %s", r.String())
		}
	case r.Is("apps/StatefulSet") && deletesClaims(to, "whenScaled"):
		if claims := scaledAway(r, from, to); len(claims) > 0 {
			c.Destroys = i18n.Textf("the PVCs %s of %s", strings.Join(claims, ", "), r.String())
		}
	}
	return c
}

// deletedWith names the data that goes with an object. The operator of a custom resource may delete the volumes
// and databases that it manages.
func deletedWith(r worklist.Ref, body map[string]any) i18n.Text {
	if r.HoldsData() || r.Custom() || deletesClaims(body, "whenDeleted") {
		return i18n.Textf("%s with any data that it holds or manages", r.String())
	}
	return i18n.Text{}
}

func deletesClaims(statefulSet map[string]any, when string) bool {
	return edit.Text(statefulSet, "spec", "persistentVolumeClaimRetentionPolicy", when) == "Delete"
}

// scaledAway returns the PVCs of the pods that a StatefulSet has, and no longer wants after a write.
func scaledAway(r worklist.Ref, from, to map[string]any) (claims []string) {
	const shown = 10
	start, end := intAt(from, "spec", "ordinals", "start"), max(intAt(from, "spec", "replicas"), intAt(from, "status", "replicas"))
	keptFrom := intAt(to, "spec", "ordinals", "start")
	for i := start; i < start+end; i++ {
		if i >= keptFrom && i < keptFrom+intAt(to, "spec", "replicas") {
			continue
		}
		for _, template := range edit.List(from, "spec", "volumeClaimTemplates") {
			if len(claims) == shown {
				return append(claims, "…")
			}
			claims = append(claims, fmt.Sprintf("%s-%s-%d", edit.Text(template, "metadata", "name"), r.Name, i))
		}
	}
	return claims
}

func intAt(body map[string]any, path ...string) int {
	n, _ := number(edit.Get(body, path...))
	return n
}
