package recreate

import (
	"context"
	"maps"
	"path"
	"slices"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
)

// DestroysClaims names the PVCs that the garbage collector deletes with an object, apart from those that the caller
// saves. Unlike Destroys, it assumes no other data, so it is for an object that Salvor itself has created.
func (a *API) DestroysClaims(ctx context.Context, o Object, saves func(claim worklist.Ref) (bool, error)) (i18n.Text, error) {
	near, err := a.dependentsIn(ctx, o.Namespace)
	if err != nil {
		return Write{Ref: o.Ref}.unchecked(err)
	}
	var lost []string
	for _, name := range near.claimsUnder(o) {
		metadata := edit.Map(near.claims[name], "metadata")
		isSaved, err := saves(worklist.Ref{Version: "v1", Resource: "persistentvolumeclaims", Kind: "PersistentVolumeClaim",
			Namespace: edit.Text(metadata, "namespace"), Name: edit.Text(metadata, "name")})
		if err != nil {
			return i18n.Text{}, err
		}
		if !isSaved {
			lost = append(lost, name)
		}
	}
	return claimsOf(o.Ref, lost), nil
}

// claimsUnder returns the PVCs that an object owns, also through other objects, or is about to own.
func (near surroundings) claimsUnder(owner Object) []string {
	uid, _ := Identity(owner.Body)
	deleted := []string{uid}
	for i := 0; i < len(deleted); i++ {
		for _, o := range near.owners {
			if uid, _ := Identity(o); hasOwnerUID(o, deleted[i]) && !slices.Contains(deleted, uid) {
				deleted = append(deleted, uid)
			}
		}
	}
	return slices.DeleteFunc(slices.Sorted(maps.Keys(near.claims)), func(name string) bool {
		return !hasOwnerUID(near.claims[name], deleted...) && !becomesOwner(owner, name)
	})
}

// becomesOwner reports whether a StatefulSet's controller makes it the owner of a PVC, which can happen at any moment.
func becomesOwner(set Object, claim string) bool {
	if !deletesClaims(set.Body, "whenDeleted") {
		return false
	}
	i, fits := ordinalOf(set, claim)
	return fits && wantedOrdinals(set.Body).has(i)
}

func hasOwnerUID(o map[string]any, uids ...string) bool {
	return slices.ContainsFunc(edit.List(o, "metadata", "ownerReferences"), func(owner any) bool { return slices.Contains(uids, edit.Text(owner, "uid")) })
}

// dependentsIn returns the objects through which a deletion can reach data: the PVCs of a namespace, or of all if it
// is "", and all their owners.
func (a *API) dependentsIn(ctx context.Context, namespace string) (surroundings, error) {
	return a.dependents.get(namespace, func() (surroundings, error) { return a.readDependents(ctx, namespace) })
}

func (a *API) readDependents(ctx context.Context, namespace string) (near surroundings, err error) {
	owned, err := a.Metadata(ctx, worklist.Ref{Version: "v1", Resource: "persistentvolumeclaims", Namespace: namespace}.Collection())
	if err != nil {
		return near, err
	}
	owned = slices.DeleteFunc(owned, Terminating)
	near.claims = map[string]map[string]any{}
	for _, claim := range owned {
		name := edit.Text(claim, "metadata", "name")
		if namespace == "" {
			name = path.Join(edit.Text(claim, "metadata", "namespace"), name)
		}
		near.claims[name] = claim
	}
	seen := map[string]bool{}
	for i := 0; i < len(owned); i++ {
		for _, reference := range edit.List(owned[i], "metadata", "ownerReferences") {
			uid := edit.Text(reference, "uid")
			if seen[uid] {
				continue
			}
			seen[uid] = true
			owner, found, err := a.ownerOf(ctx, owned[i], reference)
			if err != nil {
				return near, err
			}
			if found {
				owned, near.owners = append(owned, owner), append(near.owners, owner)
			}
		}
	}
	return near, nil
}

// ownerOf returns the object that an owner reference names, or false if it does not exist.
func (a *API) ownerOf(ctx context.Context, dependent map[string]any, reference any) (map[string]any, bool, error) {
	r := worklist.Ref{Kind: edit.Text(reference, "kind"), Name: edit.Text(reference, "name")}
	r.Group, r.Version = kube.SplitAPIVersion(edit.Text(reference, "apiVersion"))
	s, served, err := a.find(ctx, r)
	if err != nil || !served {
		return nil, false, err
	}
	if r.Resource = s.Name; s.Namespaced {
		r.Namespace = edit.Text(dependent, "metadata", "namespace")
	}
	return a.Live(ctx, r)
}
