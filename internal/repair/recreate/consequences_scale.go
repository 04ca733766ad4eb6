package recreate

import (
	"context"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
)

func deletesClaims(statefulSet map[string]any, when string) bool {
	return edit.Text(statefulSet, "spec", "persistentVolumeClaimRetentionPolicy", when) == "Delete"
}

func claimTemplates(statefulSet map[string]any) (names []string) {
	for _, template := range edit.List(statefulSet, "spec", "volumeClaimTemplates") {
		names = append(names, edit.Text(template, "metadata", "name"))
	}
	return names
}

// ordinals is a range of a StatefulSet's pods.
type ordinals struct{ start, count int }

func (o ordinals) has(i int) bool { return i >= o.start && i-o.start < o.count }

func wantedOrdinals(statefulSet map[string]any) ordinals {
	return ordinals{intAt(statefulSet, "spec", "ordinals", "start"), intAt(statefulSet, "spec", "replicas")}
}

// scaledAway names the PVCs that a StatefulSet's controller deletes after a write of that StatefulSet.
func (w Write) scaledAway(near surroundings) i18n.Text {
	if !deletesClaims(w.To, "whenScaled") {
		return i18n.Text{}
	}
	kept, keptOfRestored := wantedOrdinals(w.To), wantedOrdinals(w.To)
	for _, autoscaler := range near.autoscalers {
		kept.count = min(kept.count, autoscaler.fewestReplicas())
		keptOfRestored.count = min(keptOfRestored.count, autoscaler.sinceDeletion().fewestReplicas())
	}
	lost := slices.Concat(claimsOutside(Object{Ref: w.Ref, Body: w.From}, kept),
		w.adoptedOutside(slices.Collect(maps.Keys(near.claims)), kept, near), w.adoptedOutside(near.restored, keptOfRestored, near))
	slices.Sort(lost)
	return claimsOf(w.Ref, slices.Compact(lost))
}

// adoptedOutside returns those PVCs beyond a range that have a pod which the StatefulSet adopts, or get one before
// the autoscaler acts.
func (w Write) adoptedOutside(claims []string, kept ordinals, near surroundings) (lost []string) {
	set, wanted := Object{Ref: w.Ref, Body: w.To}, wantedOrdinals(w.To)
	for _, name := range claims {
		i, fits := ordinalOf(set, name)
		hasPod := wanted.has(i) || near.pods[w.Name+"-"+strconv.Itoa(i)] != nil
		if fits && hasPod && !kept.has(i) {
			lost = append(lost, name)
		}
	}
	return lost
}

// ordinalOf returns the pod of a StatefulSet that a PVC is named for, or false if there is none.
func ordinalOf(set Object, claim string) (int, bool) {
	for _, template := range claimTemplates(set.Body) {
		suffix, fits := strings.CutPrefix(claim, template+"-"+set.Name+"-")
		if i, err := strconv.Atoi(suffix); fits && err == nil {
			return i, true
		}
	}
	return 0, false
}

// sinceDeletion returns the creation of an autoscaler as an edit of the deleted one. A PVC that comes back with it is
// put at risk only by what differs from then.
func (w Write) sinceDeletion() Write {
	switch {
	case w.From != nil:
	case w.AsDeleted != nil:
		w.From = w.AsDeleted
	default:
		w.From = w.To
	}
	return w
}

func restoredClaims(namespace string, planned []Write) (names []string) {
	for _, w := range planned {
		if w.IsClaim() && w.Namespace == namespace {
			names = append(names, w.Name)
		}
	}
	return names
}

// autoscaledAway names the PVCs that an autoscaler's target may lose after a write of that autoscaler.
func (w Write) autoscaledAway(target Object) i18n.Text {
	kept := wantedOrdinals(target.Body)
	kept.count = w.fewestReplicas()
	lost := claimsOf(target.Ref, claimsOutside(target, kept))
	if lost.IsZero() || !deletesClaims(target.Body, "whenScaled") {
		return i18n.Text{}
	}
	return i18n.Textf("%s, if its autoscaler scales it down to %d", lost, kept.count)
}

// maxClaims is the number of PVCs that a message names.
const maxClaims = 10

// claimsOutside returns the PVCs of the pods that a StatefulSet has beyond a range. It stops above maxClaims.
func claimsOutside(set Object, kept ordinals) (claims []string) {
	present, templates := wantedOrdinals(set.Body), claimTemplates(set.Body)
	present.count = max(present.count, intAt(set.Body, "status", "replicas"))
	for i := present.start; present.has(i) && len(templates) > 0 && len(claims) <= maxClaims; i++ {
		for _, template := range templates {
			if !kept.has(i) {
				claims = append(claims, fmt.Sprintf("%s-%s-%d", template, set.Name, i))
			}
		}
	}
	return claims
}

func claimsOf(owner worklist.Ref, names []string) i18n.Text {
	if len(names) == 0 {
		return i18n.Text{}
	}
	if len(names) > maxClaims {
		names = append(names[:maxClaims:maxClaims], "…")
	}
	return i18n.Textf("the PVCs %s of %s", strings.Join(names, ", "), owner.String())
}

// ScaledSet returns the StatefulSet that an autoscaler scales after a write. It returns false for any other object.
func (w Write) ScaledSet() (worklist.Ref, bool) {
	name := edit.Text(w.To, "spec", "scaleTargetRef", "name")
	set := worklist.Ref{Group: "apps", Version: "v1", Resource: "statefulsets", Kind: "StatefulSet", Namespace: w.Namespace, Name: name}
	return set, w.IsAutoscaler() && isSetScaler(w.To)
}

func isSetScaler(autoscaler map[string]any) bool {
	return edit.Text(autoscaler, "spec", "scaleTargetRef", "kind") == "StatefulSet"
}

// fewestReplicas returns how far an autoscaler may scale down because of a write. Its maximum applies at once. The
// load is unknown, so a lower minimum or any other new setting may lead to the minimum. If an autoscaler comes back
// together with its target, the write of that target has named the PVCs that the minimum puts at risk.
func (w Write) fewestReplicas() int {
	settings := func(autoscaler map[string]any) map[string]any {
		spec := copyOf(edit.Map(autoscaler, "spec"))
		delete(spec, "minReplicas")
		delete(spec, "maxReplicas")
		return spec
	}
	minimum := intAt(w.To, "spec", "minReplicas")
	hasNewSettings := w.From == nil || minimum < intAt(w.From, "spec", "minReplicas") || !reflect.DeepEqual(settings(w.From), settings(w.To))
	if hasNewSettings && !w.WithTarget {
		return minimum
	}
	return intAt(w.To, "spec", "maxReplicas")
}

// autoscalersOf returns the autoscalers of a StatefulSet. One that is not written is the same before and after.
func (a *API) autoscalersOf(ctx context.Context, set worklist.Ref, planned []Write) ([]Write, error) {
	r := worklist.Ref{Group: "autoscaling", Version: "v1", Resource: "horizontalpodautoscalers", Kind: "HorizontalPodAutoscaler", Namespace: set.Namespace}
	live, err := a.List(ctx, r.Collection())
	all := slices.Clone(planned)
	for _, body := range live {
		r.Name = edit.Text(body, "metadata", "name")
		if !slices.ContainsFunc(planned, func(w Write) bool { return w.ID() == r.ID() }) {
			all = append(all, Write{Ref: r, Edit: Edit{body, body}})
		}
	}
	return slices.DeleteFunc(all, func(w Write) bool {
		target, scalesOne := w.ScaledSet()
		return !scalesOne || target.ID() != set.ID()
	}), err
}
