package diagnose_test

import (
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
)

func TestNoIdentityIsRecordedWhileCopiesDisagree(t *testing.T) {
	holding := func(uid string) cluster.Known[cluster.Hazards] { return cluster.Is(cluster.Hazards{System: uid}) }
	oldSnapshot := func(w *stories.World) { w.Snapshot(70).Facts.Hosts[0].Snapshots[0].Hazards = holding("old") }
	for name, c := range map[string]struct {
		change func(*stories.World)
		rival  string
	}{
		"a stopped member agrees":             {func(w *stories.World) { w.Dead("m3").Member("m3").Hazards = holding("new") }, ""},
		"a stopped member differs":            {func(w *stories.World) { w.Dead("m3").Member("m3").Hazards = holding("old") }, "m3"},
		"unread data of another etcd cluster": {func(w *stories.World) { w.Dead("m3").Member("m3").Disk.Value.ClusterID.Value++ }, "m3"},
		"an unreachable member":               {func(w *stories.World) { w.Unreached("m3") }, ""},
		"an unreachable member that is not listed": {func(w *stories.World) {
			list := &w.Unreached("m3").Member("m1").Live.Value.Members.Value
			*list = (*list)[:2]
		}, "m3"},
		"a snapshot differs": {oldSnapshot, "hm1:/b/s.db"},
		"a copied data dir differs": {func(w *stories.World) {
			w.Facts.Hosts[1].Copies = []cluster.CopyFacts{{Path: "/old", Hazards: holding("old")}}
		}, "hm2:/old"},
		"an old snapshot beside a cluster in use": {func(w *stories.World) {
			oldSnapshot(w)
			w.Member("m1").Live.Value.Revision = cluster.YoungClusterLimit
		}, ""},
	} {
		w := stories.Serving()
		w.Member("m1").Live.Value.KubeSystemUID = cluster.Is("new")
		c.change(w)
		want := ""
		if c.rival == "" {
			want = "new"
		}
		rival, _ := diagnose.RivalCopy(w.Facts)
		if uid := diagnose.IdentityOfCase(w.Facts); rival != c.rival || uid != want {
			t.Errorf("%s: got the rival %q and the UID %q, want %q and %q", name, rival, uid, c.rival, want)
		}
	}
}
