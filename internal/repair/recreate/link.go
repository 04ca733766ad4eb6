package recreate

import (
	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/kube/edit"
)

// Link updates an object's ownerReferences with the owners' current UIDs, which uid looks up. It
// removes references to owners that do not exist, because the garbage collector would delete the
// object again, and returns their names. The Ref of an owner has no resource, and has the object's
// namespace even if the owner is cluster-scoped.
func Link(body map[string]any, namespace string, uid func(Ref) (string, bool, error)) (gone []string, err error) {
	var kept []any
	for _, w := range owners(body, namespace) {
		_, version := kube.SplitAPIVersion(edit.Text(w.entry, "apiVersion"))
		u, there, err := uid(Ref{Group: w.Group, Version: version, Kind: w.Kind, Namespace: namespace, Name: w.Name})
		if err != nil {
			return nil, err
		}
		if !there {
			gone = append(gone, w.Kind+"/"+w.Name)
			continue
		}
		w.entry["uid"] = u
		kept = append(kept, w.entry)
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
