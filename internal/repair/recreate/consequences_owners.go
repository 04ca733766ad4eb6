package recreate

import (
	"context"
	"path"
	"slices"

	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
)

// dependentsIn returns the objects through which a deletion can reach data: the PVCs of a namespace, or of all if it
// is "", and all their owners.
func (a *API) dependentsIn(ctx context.Context, namespace string) (near surroundings, err error) {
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
