package apiwrite

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/kube/client"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/repair/recreate"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
)

const (
	// orphanFinalizer keeps an object until the garbage collector has released its dependents.
	orphanFinalizer = "orphan"
	// collectorTimeout is how long the garbage collector gets for that.
	collectorTimeout = 5 * time.Second
)

func awaitsOrphaning(r worklist.Ref, live map[string]any) bool {
	return r.Is("apps/StatefulSet") && slices.Contains(edit.List(live, "metadata", "finalizers"), any(orphanFinalizer))
}

// finishOrphaning does the work of a garbage collector that is down or in quarantine. It releases the dependents of a
// deleted StatefulSet, which adopts none any more, and then removes its finalizer. If another client writes one of these
// objects meanwhile, or the user may not, the finalizer stays for the next call or the garbage collector.
func (m *creator) finishOrphaning(ctx context.Context, r worklist.Ref, set map[string]any) error {
	uid, _ := recreate.Identity(set)
	err := m.releaseDependents(ctx, r.Namespace, uid)
	if err == nil {
		err = m.removeFromMetadata(ctx, r, set, "finalizers", func(name any) bool { return name == orphanFinalizer })
	}
	if client.HasStatus(err, http.StatusConflict) || client.HasStatus(err, http.StatusForbidden) {
		return nil
	}
	return err
}

// releaseDependents removes the references to a StatefulSet from the objects in its namespace. Only the kinds that its
// controller creates must be readable, so that an unrelated one cannot keep the StatefulSet from coming back.
func (m *creator) releaseDependents(ctx context.Context, namespace, uid string) error {
	own := []worklist.Ref{{Resource: "persistentvolumeclaims"}, {Resource: "pods"}, {Group: "apps", Resource: "controllerrevisions"}}
	others, _ := m.api.Collections(ctx, namespace, "list", "delete") // the garbage collector leaves any other alone
	for i, r := range slices.Concat(own, others) {
		r.Version, r.Namespace = cmp.Or(r.Version, "v1"), namespace
		all, err := m.api.Metadata(ctx, r.Collection())
		if err != nil && i < len(own) {
			return err
		}
		for _, o := range all {
			r.Name = edit.Text(o, "metadata", "name")
			if err := m.removeFromMetadata(ctx, r, o, "ownerReferences", func(owner any) bool { return edit.Text(owner, "uid") == uid }); err != nil {
				return err
			}
		}
	}
	return ctx.Err()
}

// removeFromMetadata removes the matching items of a list. It fails with a conflict if the object has changed since it was read.
func (m *creator) removeFromMetadata(ctx context.Context, r worklist.Ref, o map[string]any, list string, matches func(any) bool) error {
	items := edit.List(o, "metadata", list)
	if !slices.ContainsFunc(items, matches) {
		return nil
	}
	_, version := recreate.Identity(o)
	patch := edit.Object{"metadata": edit.Object{"resourceVersion": version, list: slices.DeleteFunc(slices.Clone(items), matches)}}
	if _, err := m.api.Do(ctx, http.MethodPatch, r.Path(), patch, nil); !client.HasStatus(err, http.StatusNotFound) {
		return err
	}
	return nil
}
