package changes

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/jsontree"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/kube/fielddiff"
	"github.com/salvor-project/salvor/internal/repair/recreate"
)

// writer is an entry of managedFields (k8s.io/apimachinery pkg/apis/meta/v1, ManagedFieldsEntry). The zero
// value is an unknown writer: the API server records none for an update that only removes fields.
type writer struct {
	manager, operation, subresource string
	at                              time.Time
	fields                          map[string]any
}

func writers(body map[string]any) (all []writer) {
	for _, e := range edit.List(body, "metadata", "managedFields") {
		w := writer{manager: edit.Text(e, "manager"), operation: edit.Text(e, "operation"), subresource: edit.Text(e, "subresource"), fields: edit.Map(e, "fieldsV1")}
		if w.subresource == "" { // a write to the scale does not update the time
			w.at, _ = time.Parse(time.RFC3339, edit.Text(e, "time"))
		}
		if w.subresource != "status" {
			all = append(all, w)
		}
	}
	return all
}

func (w writer) sameEntry(other writer) bool {
	return w.manager == other.manager && w.operation == other.operation && w.subresource == other.subresource
}

// creator returns the first writer of an object that is a user, or else any, with the time of the creation.
func creator(body map[string]any, isUser func(writer) bool) (first writer) {
	all := writers(body)
	slices.SortStableFunc(all, func(a, b writer) int { return a.at.Compare(b.at) })
	if len(all) > 0 {
		first = all[max(0, slices.IndexFunc(all, isUser))]
	}
	first.at, _ = time.Parse(time.RFC3339, edit.Text(body, "metadata", "creationTimestamp"))
	return first
}

// newestWriter returns an object's last writer, or none if its status is newer.
func newestWriter(body map[string]any) (newest writer) {
	for _, w := range writers(body) {
		if !w.at.Before(newest.at) {
			newest = w
		}
	}
	if lastWritten(body).After(newest.at) {
		return writer{}
	}
	return newest
}

// lastWritten returns the latest time that any field manager has recorded, also for the status.
func lastWritten(body map[string]any) (last time.Time) {
	for _, e := range edit.List(body, "metadata", "managedFields") {
		if at, _ := time.Parse(time.RFC3339, edit.Text(e, "time")); at.After(last) {
			last = at
		}
	}
	return last
}

// writerOf returns who changed some fields: their owner, or else the one whose entry has a new time.
func writerOf(before, after map[string]any, fields []fielddiff.Field) (best writer) {
	earlier, bestScore := writers(before), 0
	for _, w := range writers(after) {
		var former writer
		if i := slices.IndexFunc(earlier, w.sameEntry); i >= 0 {
			former = earlier[i]
		}
		score := 0
		if slices.ContainsFunc(fields, func(f fielddiff.Field) bool { return f.To != nil && owns(w.fields, f.Path) }) {
			score += 4
		}
		if !w.at.Equal(former.at) {
			score += 2
		}
		if score > 0 && !jsontree.Equal(w.fields, former.fields) {
			score++
		}
		if cmp.Or(cmp.Compare(score, bestScore), w.at.Compare(best.at)) > 0 && score > 0 {
			best, bestScore = w, score
		}
	}
	return best
}

// owns reports whether a set of fields has a path (sigs.k8s.io/structured-merge-diff, fieldpath).
func owns(set map[string]any, path fielddiff.Path) bool {
	if len(path) == 0 || set == nil {
		return set != nil
	}
	step := path[0]
	for name, part := range set {
		field, isField := strings.CutPrefix(name, "f:")
		keys, isItem := strings.CutPrefix(name, "k:")
		isItem = isItem && slices.Contains(strings.Split(strings.Trim(strings.ReplaceAll(keys, `"`, ""), "{}"), ","), step.Key+":"+step.Name)
		if matches := step.Key == "" && isField && field == step.Name || step.Key != "" && isItem; matches {
			if below := edit.Map(part); len(below) == 0 || owns(below, path[1:]) {
				return true
			}
		}
	}
	return false
}

// isTool reports whether people run the writer.
func (w writer) isTool() bool {
	return w.manager == "helm" || w.manager == "kubeadm" || w.manager == "k9s" || strings.HasPrefix(w.manager, "kubectl") || isSalvor(w.manager)
}

func isSalvor(manager string) bool { return strings.HasPrefix(manager, "salvor-") }

// isController reports whether the writer is part of Kubernetes, or maintains an object for its owner or node.
func (w writer) isController(o recreate.Object) bool {
	if w.manager == "kubelet" || recreate.IsControlPlane(w.manager) {
		return true
	}
	hasController := slices.ContainsFunc(edit.List(o.Body, "metadata", "ownerReferences"), func(e any) bool { return edit.Get(e, "controller") == true })
	isNodeAgent := o.Group == "" && o.Kind == "Node" && slices.Contains([]string{"flanneld", "calico-node", "cilium-agent", "cilium-operator-generic"}, w.manager)
	return isNodeAgent || hasController && !w.isTool()
}

// batch returns what the changes of one command have in common, or "" if the writer changes one object at a time.
func (w writer) batch(o recreate.Object) string {
	switch release, _ := recreate.ReleaseOf(o); {
	case w.manager == "helm":
		return helmBatch(release)
	case w.operation == "Apply", isSalvor(w.manager), slices.Contains([]string{"kubectl-client-side-apply", "argocd-controller", "kubeadm"}, w.manager):
		return w.manager
	}
	return ""
}

func helmBatch(r recreate.Release) string { return "helm " + r.Namespace + "/" + r.Name }

// revertWriters returns the managedFields of live as they would be without a change. Otherwise the next
// server-side apply would conflict with the writer of the change, or keep a field that it no longer lists.
func revertWriters(live []any, before, after map[string]any) []any {
	sets := func(entries []any) (map[string]any, map[string]any) {
		fields, byName := map[string]any{}, map[string]any{}
		for _, e := range entries {
			name := edit.Text(e, "manager") + " " + edit.Text(e, "operation") + " " + edit.Text(e, "subresource")
			fields[name], byName[name] = edit.Get(e, "fieldsV1"), e
		}
		return fields, byName
	}
	from, _ := sets(edit.List(after, "metadata", "managedFields"))
	to, entries := sets(edit.List(before, "metadata", "managedFields"))
	now, current := sets(live)
	maps.Copy(entries, current)
	now, _ = fielddiff.Merge(now, fielddiff.Diff(from, to))
	var out []any
	for _, name := range slices.Sorted(maps.Keys(now)) {
		if e := maps.Clone(edit.Map(entries[name])); e != nil && len(edit.Map(now[name])) > 0 {
			e["fieldsV1"] = now[name]
			out = append(out, e)
		}
	}
	return out
}
