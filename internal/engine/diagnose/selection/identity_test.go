package selection

import (
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

func TestSnapshotIsUnexpectedOnlyIfItsUIDIsKnownToDiffer(t *testing.T) {
	for name, c := range map[string]struct {
		expected, uid  string
		replayed, want bool
	}{
		"another UID":         {"uid", "another", false, true},
		"the expected UID":    {"uid", "uid", false, false},
		"an unknown UID":      {"uid", "", false, false},
		"no expectation":      {"", "another", false, false},
		"a file from a vault": {"uid", "another", true, false},
	} {
		var v view.Cluster
		v.Facts.Identity = cluster.Is(cluster.Identity{KubeSystemUID: c.expected})
		file := cluster.SnapshotFacts{Hazards: cluster.Is(cluster.Hazards{System: c.uid}), Origin: cluster.SnapshotOrigin{Replayed: c.replayed}}
		if got := isUnexpected(v, "x", file); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
