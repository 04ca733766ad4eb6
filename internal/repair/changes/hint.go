package changes

import (
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/kube/fielddiff"
	"github.com/salvor-project/salvor/internal/repair/recreate"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
)

// hint is what a write of Helm or of an autoscaler says about the changes around it.
type hint struct {
	// release has begun to install a revision, or has ended that if revision is empty.
	release  recreate.Release
	revision string
	// target has just been scaled to replicas by its autoscaler.
	target   worklist.Need
	replicas int64
}

const autoscalers = "horizontalpodautoscalers"

// hintOf returns the hint that a write gives, or nil.
func hintOf(c Change) *hint {
	if release, isRecord := recreate.RecordOf(c.Object); isRecord && c.Action != Deleted {
		if c.Action == Created {
			return &hint{release: release, revision: c.Object.Name[strings.LastIndex(c.Object.Name, ".v")+2:]}
		}
		return &hint{release: release}
	}
	if c.Object.Resource != autoscalers || c.Action != Changed {
		return nil
	}
	before, after, _ := c.versions() // an unreadable one gives no hint
	scaled, _ := time.Parse(time.RFC3339, edit.Text(after, "status", "lastScaleTime"))
	isNew := !reflect.DeepEqual(before["status"], after["status"]) && c.At.Sub(scaled) < maxDelay
	isEdit := before != nil && !reflect.DeepEqual(essence(c.Object, before), essence(c.Object, after))
	desired, hasReplicas := edit.Get(after, "status", "desiredReplicas").(int64)
	if !isNew || isEdit || !hasReplicas {
		return nil
	}
	target := edit.Map(after, "spec", "scaleTargetRef")
	group, _ := kube.SplitAPIVersion(edit.Text(target, "apiVersion"))
	return &hint{target: worklist.Need{Group: group, Kind: edit.Text(target, "kind"), Namespace: c.Object.Namespace, Name: edit.Text(target, "name")},
		replicas: desired}
}

// withoutAutoscaling removes the changes that an autoscaler has reported as its own. The API server records no
// writer for a scaling if no field manager owned the replicas, as after a server-side apply without them.
func withoutAutoscaling(all []Change) []Change {
	last, scaled := map[worklist.Need]int{}, map[string]bool{}
	for i, c := range all {
		if c.hint == nil {
			if c.Action == Changed && c.Manager == "" {
				last[c.Object.ID()] = i
			}
		} else if j, found := last[c.hint.target]; found && c.At.Sub(all[j].At) < maxDelay && all[j].scalesTo == c.hint.replicas {
			scaled[all[j].ID] = true
		}
	}
	return slices.DeleteFunc(all, func(c Change) bool { return scaled[c.ID] })
}

// withoutPruning removes the deletions of Helm's superseded records, unless their whole release was deleted. Helm
// needs those for a rollback.
func withoutPruning(all []Change) []Change {
	superseded, removals := map[string]recreate.Release{}, map[recreate.Release][]time.Time{}
	for _, c := range all {
		release, isRecord := recreate.RecordOf(c.Object)
		if !isRecord || c.Action != Deleted {
			continue
		}
		if c.wasSuperseded {
			superseded[c.ID] = release
		} else {
			removals[release] = append(removals[release], c.At)
		}
	}
	return slices.DeleteFunc(all, func(c Change) bool {
		release, isSuperseded := superseded[c.ID]
		return isSuperseded && !slices.ContainsFunc(removals[release], func(at time.Time) bool { return at.Sub(c.At).Abs() < maxDelay })
	})
}

// onlyReplicas returns an object's replicas, or nil if one of the changed paths leads elsewhere.
func onlyReplicas(after map[string]any, changed []fielddiff.Path) any {
	replicas, hasReplicas := edit.Get(after, "spec", "replicas").(int64)
	if !hasReplicas || slices.ContainsFunc(changed, func(p fielddiff.Path) bool { return p.String() != "spec.replicas" }) {
		return nil
	}
	return replicas
}
