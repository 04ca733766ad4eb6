package plan_test

import (
	"testing"

	"github.com/salvor-project/salvor/internal/cluster"
	"github.com/salvor-project/salvor/internal/diagnose/stories"
)

func TestAReplacementIsDiscardedUnaskedOnlyIfNew(t *testing.T) {
	for name, c := range map[string]struct {
		uid      string
		revision int64
		partial  bool
		says     string
	}{
		"the same cluster": {"real", 90, false, "nothing to recover"},
		"just started":     {"new", 90, false, ""},
		"still empty":      {"", 90, false, ""},
		"in use":           {"new", cluster.Young, false, "--new-cluster"},
		"a target is down": {"new", 90, true, "--new-cluster"},
	} {
		w := stories.Serving().Snapshot(70).Witness(70)
		w.Facts.Identity = cluster.Is(cluster.Identity{KubeSystemUID: "real", Backup: "b", Partial: c.partial})
		for _, n := range []string{"m1", "m2", "m3"} {
			live := &w.M(n).Live.Value
			live.KubeSystemUID, live.Revision = cluster.Is(c.uid), c.revision
		}
		_, err := from(w, "")
		refused(t, name, err, c.says)
		if c.uid == "real" {
			continue
		}
		if p, err := from(w, theSnapshot); err != nil || p.Loss.Revisions.OK {
			t.Errorf("%s, with a named source: error %v, loss %+v; want a plan with an unknown loss", name, err, p.Loss)
		}
	}
}
