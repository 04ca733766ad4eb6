package objectdiff

import (
	"cmp"
	"maps"
	"slices"
)

// Count is the number of changed keys of one resource.
type Count struct {
	// Resource is the resource name in the keys, or "(other)" for keys outside /registry.
	Resource string `json:"resource"`
	Created  int64  `json:"created"`
	Changed  int64  `json:"changed"`
	Deleted  int64  `json:"deleted"`
}

// Other is the Resource of keys that are not Kubernetes objects.
const Other = "(other)"

// Side identifies one of the two compared sources and its revision.
type Side struct {
	Path     string `json:"path"`
	Revision int64  `json:"revision"`
}

// Summary holds the totals of a comparison.
type Summary struct {
	// A and B identify the compared sources.
	//
	// The caller of Compare sets them.
	A Side `json:"a"`
	B Side `json:"b"`
	// KeysA and KeysB are the numbers of live keys on each side. Same is the number with equal values
	// on both.
	KeysA int64 `json:"keysA"`
	KeysB int64 `json:"keysB"`
	Same  int64 `json:"same"`
	// Rewritten counts the keys in Same that have different mod revisions, because they were written
	// again with the same value.
	Rewritten int64 `json:"rewritten"`
	Created   int64 `json:"created"`
	Changed   int64 `json:"changed"`
	Deleted   int64 `json:"deleted"`
	// Routine counts the changes that Kubernetes makes on its own, which do not need to be restored.
	Routine int64 `json:"routine"`
	// Resources lists the counts per resource, sorted by name.
	Resources []Count `json:"resources"`

	resources map[string]*Count
}

// Equal reports whether both sides have the same objects.
func (s Summary) Equal() bool { return s.Created+s.Changed+s.Deleted == 0 }

func (s *Summary) countKeys(kind Kind, same bool, a, b *Entry) {
	if kind != Created {
		s.KeysA++
	}
	if kind != Deleted {
		s.KeysB++
	}
	if same {
		s.Same++
		if a.ModRevision != b.ModRevision {
			s.Rewritten++
		}
	}
}

func (s *Summary) countChange(c Change) {
	if c.Routine {
		s.Routine++
	}
	name := cmp.Or(c.Resource, Other)
	n := s.resources[name]
	if n == nil {
		n = &Count{Resource: name}
		s.resources[name] = n
	}
	switch c.Kind {
	case Created:
		s.Created++
		n.Created++
	case Changed:
		s.Changed++
		n.Changed++
	case Deleted:
		s.Deleted++
		n.Deleted++
	}
}

func (s *Summary) sortResources() {
	for _, name := range slices.Sorted(maps.Keys(s.resources)) {
		s.Resources = append(s.Resources, *s.resources[name])
	}
}
