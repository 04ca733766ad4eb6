package diagnose_test

import (
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
)

// beginLogWithRestore makes the WALs of some members begin with one restore.
func beginLogWithRestore(w *stories.World, names ...string) {
	for _, n := range names {
		log := &w.Member(n).Disk.Value.Log.Value
		log.FirstIndex, log.Restored, log.FromBootstrap = 1, 3, false
		log.Terms = []cluster.TermStart{{Term: 3, From: 4, Sum: 7}}
	}
}

// m1 and m3 were restored, m2 is ahead of them, and the data is too large to be hashed.
func TestPartialRestoreIsFoundWithoutHashes(t *testing.T) {
	for name, c := range map[string]struct {
		firstIndex, index      uint64
		restoredToo, othersLag bool
		readLater, diverged    bool
	}{
		"m2 has its first entries":        {firstIndex: 1, index: 130, diverged: true},
		"m2 has run for long":             {firstIndex: 50, index: 50_000, diverged: true},
		"m2 joined later":                 {firstIndex: 50, index: 130},
		"m2 joined later, the others lag": {firstIndex: 50, index: 5000, othersLag: true},
		"m2 was read after many writes":   {firstIndex: 50, index: 5000, readLater: true},
		"m2 was restored with them":       {index: 5000, restoredToo: true},
	} {
		w := positions(true, [3]int64{90, 95, 90}, [3]uint64{101, c.index, 101})
		w.Member("m2").Live.Value.Index, w.Facts.AskedLast = c.index, !c.readLater
		log := &w.Member("m2").Disk.Value.Log.Value
		log.FirstIndex, log.FromBootstrap, log.Commit, log.LastIndex = c.firstIndex, c.firstIndex == 1, c.index, c.index
		for _, n := range []string{"m1", "m3"} {
			beginLogWithRestore(w, n)
			w.Member(n).Live.Value.Linearizable = cluster.Is(!c.othersLag)
		}
		if c.restoredToo {
			beginLogWithRestore(w, "m2")
		}
		d := diagnose.Diagnose(w.Facts)
		if has(d.Findings, rules.Diverged) != c.diverged || (d.Next == "salvor restore survivor:m2") != c.diverged {
			t.Errorf("%s: findings are %v and next is %q; want diverged: %t", name, codesOf(d), d.Next, c.diverged)
		}
	}
}

// All members are at one revision, and only m1's hash differs.
func TestHashesDecideBetweenEqualRevisions(t *testing.T) {
	for name, c := range map[string]struct {
		restored   string
		firstIndex uint64 // the first index of the other WALs
		next       string
	}{
		"m1 was restored alone":             {"m1", 1, "salvor recover --hash --source quorum"},
		"m2 was restored alone":             {"m2", 1, "salvor restore survivor:m2"},
		"the others joined the restored m2": {"m2", 50, "salvor recover --hash --source quorum"},
	} {
		w := positions(true, [3]int64{90, 90, 90}, [3]uint64{101, 101, 101})
		for n, hash := range map[string]uint32{"m1": 1, "m2": 2, "m3": 2} {
			w.Member(n).Live.Value.CommonHash = cluster.Is(cluster.HashKV{Revision: 90, Hash: hash})
			w.Member(n).Disk.Value.Log.Value.FirstIndex = c.firstIndex
		}
		beginLogWithRestore(w, c.restored)
		if d := diagnose.Diagnose(w.Facts); d.Next != c.next {
			t.Errorf("%s: next is %q, want %q", name, d.Next, c.next)
		}
	}
}

// No majority of hashes exists, and none can form, because m3 must not be started.
func TestTwoMembersThatDifferBesideAnotherHistory(t *testing.T) {
	w := positions(true, [3]int64{90, 90, 90}, [3]uint64{101, 101, 101}).Dead("m3")
	w.Member("m3").Disk.Value.Log.Value.Commit = 5000
	for name, hash := range map[string]uint32{"m1": 1, "m2": 2} {
		w.Member(name).Live.Value.CommonHash = cluster.Is(cluster.HashKV{Revision: 90, Hash: hash})
	}
	if d := diagnose.Diagnose(w.Facts); !strings.HasPrefix(d.Next, "salvor restore survivor:") {
		t.Errorf("findings are %v and next is %q, want a restore from a member", codesOf(d), d.Next)
	}
}
