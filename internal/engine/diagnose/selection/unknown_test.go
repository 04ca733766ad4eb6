package selection

import (
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/history"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// withoutDB returns a stopped member of another cluster, whose db cannot be read.
func withoutDB(log cluster.Log) view.Member {
	m := view.Member{Replaced: true}
	m.Facts.Disk = cluster.Is(cluster.DataDir{State: cluster.DirData, Log: cluster.Is(log)})
	return m
}

func TestReplacementWithAnUnreadDBIsDiscardedOnlyIfItsWALIsShort(t *testing.T) {
	for name, c := range map[string]struct {
		log         cluster.Log
		mayBeWanted bool
		discards    string
	}{
		"a short WAL":  {cluster.Log{FromBootstrap: true, Writes: 9}, false, "up to revision 10,"},
		"a long WAL":   {cluster.Log{FromBootstrap: true, Writes: 50_000}, true, "up to revision 50"},
		"a purged WAL": {cluster.Log{Writes: 9}, true, "unknown number"},
	} {
		members := []view.Member{withoutDB(cluster.Log{FromBootstrap: true}), withoutDB(c.log)}
		if got := ReplacementMayBeWanted(view.Cluster{Members: members}); got != c.mayBeWanted {
			t.Errorf("%s: may be wanted = %t", name, got)
		}
		if got := discardsReplacement(members).String(); !strings.Contains(got, c.discards) {
			t.Errorf("%s: got %q, want %q", name, got, c.discards)
		}
	}
}

func TestWritesOfASeparateMemberCountWithoutItsWAL(t *testing.T) {
	m := answeringWith(2, "another", true)
	m.Facts.Live.Value.Revision = 31
	if got := writesAlone(m); got != 30 {
		t.Errorf("got %d writes, want 30", got)
	}
}

func TestUnreadWALGivesNoExactRevision(t *testing.T) {
	m := answeringWith(1, "uid", false)
	m.Facts.Live.Value.Revision = 40
	m.Facts.Disk = cluster.Is(cluster.DataDir{State: cluster.DirData, Log: cluster.Unknown[cluster.Log]("permission denied")})
	if revision, exact := revisionOfOwnFiles(m); revision != 40 || exact {
		t.Errorf("got %d, exact: %t; want at least 40", revision, exact)
	}
}

func TestUnidentifiedMemberWithAnUnreadWALMayBeAnotherHistory(t *testing.T) {
	x := &source{Candidate: Candidate{Integrity: Unusable}, wal: answeringWith(2, "", false)}
	if !new(sources).isOtherHistory(x) {
		t.Error("an unread WAL counts as one without writes")
	}
}

func TestWALsWithoutAClusterIDDoNotContainEachOther(t *testing.T) {
	inner, outer := &source{wal: withLog(false, 10)}, &source{wal: withLog(false, 10, 20)}
	s := new(sources)
	if !s.relateWALs(inner, outer).Proven() {
		t.Fatal("a WAL does not contain its beginning")
	}
	for _, x := range []*source{inner, outer} {
		x.wal.Facts.Live, x.wal.Facts.Disk.Value.ClusterID = cluster.Known[cluster.LiveMember]{}, cluster.Known[cluster.ID]{}
	}
	if s.relateWALs(inner, outer).Proven() {
		t.Error("two unknown cluster IDs count as the same")
	}
}

func TestCopyWithUnreadFilesMayHoldTheDataOfAnEmptyCluster(t *testing.T) {
	m := withLog(false, 10)
	m.Facts.Disk.Value.Log.Value.FromBootstrap = true
	v := view.Cluster{Lineage: cluster.Is[cluster.ID](1), Members: []view.Member{m}}
	for want, damage := range [][]cluster.Damage{{{Kind: cluster.DamageDBMissing}}, nil} {
		aside := cluster.CopyFacts{Disk: cluster.Is(cluster.DataDir{State: cluster.DirData, Damage: damage})}
		v.Facts.Hosts = []cluster.HostFacts{{Name: "h", Copies: []cluster.CopyFacts{aside}}}
		if got := history.HostsWithUnreadCopies(v); len(got) != want {
			t.Errorf("damage %v: got %v, want %d hosts", damage, got, want)
		}
	}
}
