package recreate

import (
	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
)

// Link updates an object's ownerReferences with the owners' current UIDs, which uid looks up. It
// removes references to owners that do not exist, because the garbage collector would delete the
// object again, and returns their names. The Ref of an owner has no resource, and has the object's
// namespace even if the owner is cluster-scoped.
func Link(body map[string]any, namespace string, uid func(worklist.Ref) (string, bool, error)) (gone []string, err error) {
	var kept []any
	for _, owner := range owners(body, namespace) {
		_, version := kube.SplitAPIVersion(edit.Text(owner.entry, "apiVersion"))
		ownerUID, exists, err := uid(worklist.Ref{Group: owner.Group, Version: version, Kind: owner.Kind, Namespace: namespace, Name: owner.Name})
		if err != nil {
			return nil, err
		}
		if !exists {
			gone = append(gone, owner.Kind+"/"+owner.Name)
			continue
		}
		owner.entry["uid"] = ownerUID
		kept = append(kept, owner.entry)
	}
	m := edit.Map(body, "metadata")
	switch {
	case len(kept) > 0:
		m["ownerReferences"] = kept
	case m != nil:
		delete(m, "ownerReferences")
	}
	return gone, nil
}
