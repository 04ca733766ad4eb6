package selection

import (
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/history"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

func TestRevisionOfACopiedDataDirIsExactOrUnknown(t *testing.T) {
	const ofDB = 10
	for name, c := range map[string]struct {
		forecast, measured int64
		exact              bool
		// want is 0 if the revision is unknown.
		want int64
	}{
		"a WAL that adds nothing": {ofDB, 0, false, ofDB},
		"an exact forecast":       {15, 0, true, 15},
		"a forecast that may err": {15, 0, false, 0},
		"a WAL that was replayed": {15, 13, false, 13},
	} {
		dir := history.DirCopy{ID: "copy:hm1:/old", Revision: c.forecast}
		dir.Disk = cluster.Is(cluster.DataDir{DB: cluster.Is(cluster.DB{Revision: ofDB}), Log: cluster.Is(cluster.Log{Exact: c.exact})})
		var v view.Cluster
		v.Facts.Compared.Sources = []cluster.MeasuredSource{{ID: dir.ID, Revision: c.measured}}
		if got := copyCandidate(v, dir); got.Revision.Value != c.want || got.Revision.OK != (c.want != 0) || c.want == 0 && got.MinRevision != ofDB {
			t.Errorf("%s: got %+v and at least %d, want %d", name, got.Revision, got.MinRevision, c.want)
		}
	}
}

func TestUnreadSnapshotIsAwaitedOnlyIfItMayBeNewer(t *testing.T) {
	setup := func(s *scene) {
		s.y.At = noon
		s.v.Facts.Hosts = []cluster.HostFacts{{Snapshots: []cluster.SnapshotFacts{{Modified: noon.Add(time.Second)}}}}
	}
	checkVariants(t, setup, func(s *scene) bool {
		_, found := unreadNewerSnapshot(s.v, s.y)
		return found
	}, map[bool]variants{
		true: {
			"saved after the survivor": unchanged,
		},
		false: {
			"saved at the same time": func(s *scene) { s.y.At = noon.Add(time.Second) },
			"a dangling link":        func(s *scene) { s.v.Facts.Hosts[0].Snapshots[0].DB.Reason = cluster.ReasonDangling },
			"read and found damaged": func(s *scene) { s.v.Facts.Hosts[0].Snapshots[0].Trailer = cluster.TrailerWrong },
			"a serving quorum":       func(s *scene) { s.v.QuorumServing = true },
		},
	})
}
