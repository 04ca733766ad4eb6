package recreate

import (
	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/kube/edit"
)

// Owned identifies an object's owner, for Link.
type Owned struct {
	Group, Version, Kind string
	// Namespace is the owned object's namespace. The owner is either there or cluster-scoped.
	Namespace, Name string
}

// Link updates an object's ownerReferences with the owners' current UIDs, which uid looks up. It
// removes references to owners that do not exist, because the garbage collector would delete the
// object again, and returns their names.
func Link(body map[string]any, namespace string, uid func(Owned) (string, bool, error)) (gone []string, err error) {
	var kept []any
	for _, w := range owners(body, namespace) {
		_, version := kube.SplitAPIVersion(edit.Text(w.entry, "apiVersion"))
		u, there, err := uid(Owned{w.Group, version, w.Kind, namespace, w.Name})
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
