package diagnose_test

import (
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
)

func TestTimesInALossComeFromTheWitnessThatSawIt(t *testing.T) {
	at := stories.Serving().Facts.At
	saved, seen := at.Add(-time.Minute), at.Add(-time.Minute-400*time.Millisecond)
	w := onlyVault(cluster.BackupFacts{ID: "b", Created: saved, Revision: 5, ClusterID: "a", Proven: at})
	withSnapshot(w, "fetched", 5, func(s *cluster.SnapshotFacts) {
		s.Origin = cluster.SnapshotOrigin{Source: "vault:b@5", At: saved, Replayed: true}
	})
	w.Facts.Hosts[0].Witnesses = []cluster.WitnessFacts{{Revision: cluster.Is(int64(8)), At: seen}, {Revision: cluster.Is(int64(3)), At: at}}
	if _, c := chosen(w); !c.Loss.Since.Equal(seen) || !strings.Contains(c.Loss.Doubt.String(), "8, was recorded at "+seen.UTC().Format(time.RFC3339)) {
		t.Errorf("%s loses the writes since %s (%s), want the time %s in both", c.ID, c.Loss.Since, c.Loss.Doubt, seen)
	}

	// The snapshot is from after the witness's record, as one of a recovery that was rolled back is.
	if _, c := chosen(stories.Serving().Gone("m1", "m2", "m3").Snapshot(70).Witness(60)); c.Loss.Doubt.String() != "The highest known revision is 70; later writes are not counted." {
		t.Errorf("got %q, want revision 70 without the witness's time", c.Loss.Doubt)
	}
}
