package recreate

// Owned is what an object's owner is like, for Link.
type Owned struct {
	Group, Version, Kind string
	// Namespace is the object's: the owner lies there, or in none.
	Namespace, Name string
}

// Link points an object's ownerReferences to the owners of today. uid gives an owner's, or
// false when there is none of that name: then the reference goes, because an object whose
// owner is missing is deleted again. The names of those are returned.
func Link(body map[string]any, namespace string, uid func(Owned) (string, bool, error)) (gone []string, err error) {
	var kept []any
	for _, w := range owners(body, namespace) {
		_, version := split(text(w.entry, "apiVersion"))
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
	m := object(body, "metadata")
	switch {
	case len(kept) > 0:
		m["ownerReferences"] = kept
	case m != nil:
		delete(m, "ownerReferences")
	}
	return gone, nil
}
