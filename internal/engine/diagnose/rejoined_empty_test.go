package diagnose_test

import (
	"hash/crc32"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
)

// rejoinedEmpty returns a cluster in which some members started empty, rejoined the others and
// skipped the entry that created kube-system.
func rejoinedEmpty(revision int64, wiped ...string) *stories.World {
	w := positions(true, [3]int64{revision, revision, revision}, [3]uint64{101, 101, 101})
	uids := map[string]string{"m1": "original", "m2": "original", "m3": "original"}
	for _, name := range wiped {
		uids[name] = ""
	}
	for name, uid := range uids {
		live := &w.Member(name).Live.Value
		live.KubeSystemUID = cluster.Is(uid)
		live.CommonHash = cluster.Is(cluster.HashKV{Revision: revision, Hash: crc32.ChecksumIEEE([]byte(uid))})
	}
	return w
}

func TestMembersThatRejoinedEmpty(t *testing.T) {
	alarmed := rejoinedEmpty(90, "m1", "m3")
	alarmed.Member("m2").Live.Value.Alarms = cluster.Is([]cluster.Alarm{{Type: "CORRUPT"}})
	unread := rejoinedEmpty(90, "m1")
	unread.Member("m3").Live.Value.KubeSystemUID = cluster.Known[string]{}
	for name, c := range map[string]struct {
		world *stories.World
		next  string
	}{
		"two":                       {rejoinedEmpty(90, "m1", "m3"), "salvor restore survivor:m2"},
		"two, long ago":             {rejoinedEmpty(cluster.YoungClusterLimit, "m1", "m3"), "salvor restore survivor:m2"},
		"two, with an alarm":        {alarmed, "salvor restore survivor:m2"},
		"one":                       {rejoinedEmpty(90, "m1"), "salvor recover"},
		"one, long ago":             {rejoinedEmpty(cluster.YoungClusterLimit, "m1"), "salvor recover"},
		"one, beside an unread UID": {unread, "salvor recover"},
	} {
		facts := c.world.Facts
		d := diagnose.Diagnose(facts)
		if !d.Replaced() || d.Next != c.next {
			t.Errorf("%s: findings are %v and next is %q, want %q", name, codesOf(d), d.Next, c.next)
		}

		// Before a plan runs, the cluster is observed again with the identity from the plan's own case.
		uid := diagnose.ExpectedUID(facts)
		facts.Identity = cluster.Is(cluster.Identity{KubeSystemUID: uid, Case: "new"})
		if again := diagnose.Diagnose(facts); uid != "original" || again.Fingerprint() != d.Fingerprint() {
			t.Errorf("%s: with the UID %q from a case, findings are %v, want %v", name, uid, codesOf(again), codesOf(d))
		}
	}
}

func TestLaggingMemberMayLackKubeSystem(t *testing.T) {
	w := rejoinedEmpty(90, "m1")
	w.Member("m1").Live.Value.Linearizable = cluster.Is(false)
	if d := diagnose.Diagnose(w.Facts); d.Replaced() {
		t.Errorf("findings are %v, want no replacement", codesOf(d))
	}
}
