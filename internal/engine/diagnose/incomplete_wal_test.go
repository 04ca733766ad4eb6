package diagnose_test

import (
	"slices"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
)

func TestIncompleteWALTurnsAReplacementIntoARebuild(t *testing.T) {
	diverged, forked := stories.Serving(), stories.Serving().Dead("m3")
	for name, hash := range map[string]uint32{"m1": 1, "m2": 1, "m3": 2} {
		diverged.Member(name).Live.Value.HashKV = cluster.Is(cluster.HashKV{Revision: 90, Hash: hash})
		forked.Member(name).Disk.Value.Log.Value.Terms = []cluster.TermStart{{Term: 1, From: 1}, {Term: 3, From: 5, Sum: hash}}
	}
	for replace, w := range map[string]*stories.World{
		"salvor recover":                        stories.Serving().Gone("m3"),
		"salvor recover --hash --source quorum": diverged,
		"salvor recover --source quorum":        forked,
	} {
		if got := diagnose.Diagnose(w.Facts).Next; got != replace {
			t.Errorf("with complete WALs: next is %q, want %q", got, replace)
		}
		w.Member("m2").Disk.Value.Log.Value.Incomplete = true
		d := diagnose.Diagnose(w.Facts)
		if want := []string{"salvor restore survivor:m1", "salvor restore survivor:m2"}; !slices.Contains(want, d.Next) {
			t.Errorf("instead of %q: next is %q, want one of %q", replace, d.Next, want)
		}
		if len(d.Allowed) == 0 || slices.ContainsFunc(d.Allowed, func(a diagnose.Advice) bool { return a.Action == diagnose.ActReplace }) {
			t.Errorf("instead of %q: the advice is %v, want a rebuild", replace, d.Allowed)
		}
	}
}

func TestIncompleteWALKeepsAMemberOfAnotherClusterFromJoining(t *testing.T) {
	w := stories.Serving()
	stories.OwnCluster(w, "m3")
	w.Member("m2").Disk.Value.Log.Value.Incomplete = true
	if d := diagnose.Diagnose(w.Facts); !allows(d, diagnose.ActRebuild) || allows(d, diagnose.ActReplace) {
		t.Errorf("the advice is %v, want a rebuild", d.Allowed)
	}
}

func TestIncompleteWALMattersOnlyWhenAMemberWouldJoin(t *testing.T) {
	for name, w := range map[string]*stories.World{"stopped": stories.Serving().Dead("m3"), "reset": stories.Serving().Gone("m3").Reset("m3")} {
		want := diagnose.Diagnose(w.Facts)
		if want.Scenario == diagnose.Healthy {
			t.Fatalf("%s: the fixture needs no recovery", name)
		}
		w.Member("m2").Disk.Value.Log.Value.Incomplete = true
		if got := diagnose.Diagnose(w.Facts); got.Next != want.Next || len(got.Allowed) != len(want.Allowed) {
			t.Errorf("%s: got %q and %v, want %q and %v", name, got.Next, got.Allowed, want.Next, want.Allowed)
		}
	}
}

func TestDBsThatDisagreeProveNothing(t *testing.T) {
	for name, c := range map[string]struct {
		fewerEntries  uint64
		moreRevisions int64
		proven        bool
	}{
		"equal":                               {0, 0, true},
		"behind in both":                      {1, -1, true},
		"behind by an entry that is no write": {1, 0, true},
		"another revision at one index":       {0, -17, false},
		"more writes in fewer entries":        {1, 17, false},
	} {
		w := stories.Serving().Dead("m1", "m2", "m3")
		for _, name := range []string{"m1", "m2", "m3"} {
			w.Member(name).Disk.Value.Damage = []cluster.Damage{{Kind: cluster.DamageBehind}}
		}
		db := &w.Member("m3").Disk.Value.DB.Value
		db.ConsistentIndex -= c.fewerEntries
		db.Revision += c.moreRevisions
		if source, _ := diagnose.Diagnose(w.Facts).Chosen(); source.Loss.Proven != c.proven {
			t.Errorf("%s: proven is %t, want %t", name, source.Loss.Proven, c.proven)
		}
	}
}

func TestRebuildFromAServingMemberClaimsNoSecondHistory(t *testing.T) {
	loss := diagnose.MemberSources(stories.Serving().Gone("m3").Facts)[0].Loss
	if loss.Doubt != nil || loss.Proven || loss.Revisions.OK {
		t.Errorf("got %+v, want an unknown loss without a reason for doubt", loss)
	}
}
