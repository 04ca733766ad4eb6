package datadir_test

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"go.etcd.io/etcd/etcdutl/v3/snapshot"
	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/zap"
	"google.golang.org/protobuf/proto"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
)

// mismatchedDBAndWAL checks that a db and a WAL from different histories are detected, as after a
// restore that missed a separate WAL directory. A db that is merely older than its own WAL is fine.
func (c crashed) mismatchedDBAndWAL(t *testing.T) {
	initial := must(datadir.Inspect(t.Context(), c.dir, ""))(t).DB.Value.Members[0]
	restore := func(token string) string {
		dir := filepath.Join(t.TempDir(), "etcd")
		if err := snapshot.NewV3(zap.NewNop()).Restore(snapshot.RestoreConfig{SnapshotPath: c.saved, Name: initial.Name, OutputDataDir: dir,
			InitialCluster: initial.Name + "=" + initial.PeerURLs[0], InitialClusterToken: token, PeerURLs: initial.PeerURLs}); err != nil {
			t.Fatal(err)
		}
		return dir
	}
	same, fresh := restore("etcd-cluster"), restore("another")
	for name, x := range map[string]struct {
		db, wal string
		alien   bool
	}{
		"restored with its log":                          {same, same, false},
		"restored with its log, as another cluster":      {fresh, fresh, false},
		"restored beside the old log":                    {same, c.stopped, true},
		"restored as another cluster beside the old log": {fresh, c.stopped, true},
		"an older db beside its newer log":               {c.dir, c.stopped, false},
	} {
		t.Run(name, func(t *testing.T) {
			d := must(datadir.Inspect(t.Context(), x.db, walOf(x.wal)))(t)
			alien := len(d.Damage) == 1 && d.Damage[0].Kind == cluster.DamageOtherLog
			if alien != x.alien || !alien && len(d.Damage) > 0 {
				t.Errorf("got damage %+v, want a history mismatch = %t", d.Damage, x.alien)
			}
			if got := d.Log.Value.Incomplete; got != x.alien {
				t.Errorf("incomplete is %t, want %t", got, x.alien)
			}
			if alien && (d.Log.Value.ReachIndex != d.Log.Value.LastIndex || d.Log.Value.RevisionsBeyondDB != 0) {
				t.Errorf("got %+v, want no revisions from a WAL of another history", d.Log.Value)
			}
			_, err := datadir.Salvage(t.Context(), cluster.MemberFiles{DB: dbOf(x.db), WALDir: walOf(x.wal)}, filepath.Join(t.TempDir(), "i"), nil)
			if (err != nil && strings.Contains(err.Error(), "another history")) != x.alien || err != nil && !x.alien {
				t.Errorf("Salvage: got error %v, want a history mismatch = %t", err, x.alien)
			}
		})
	}
}

// TestTermChecksumsDistinguishHistories checks that two histories that reuse a term differ in the
// checksum of its first request. Entries that a later leader overwrote do not count.
func TestTermChecksumsDistinguishHistories(t *testing.T) {
	sums := func(key string, commit uint64) []cluster.TermStart {
		dir := filepath.Join(t.TempDir(), "etcd")
		l := newTestWAL(t, walOf(dir), 2)
		l.save(t, 0, 1, 3)
		l.term, l.key = 3, "overwritten"
		l.save(t, 3, 4, 5)
		l.term, l.key = 4, key
		l.save(t, commit, 4, 6)
		if err := l.w.Close(); err != nil {
			t.Fatal(err)
		}
		return must(datadir.Inspect(t.Context(), dir, ""))(t).Log.Value.Terms
	}
	one, two, open := sums("a", 6), sums("b", 6), sums("a", 3)
	if len(one) != 2 || one[1].Term != 4 || one[1].From != 4 || one[1].Sum == 0 || one[0] != two[0] || one[1].Sum == two[1].Sum {
		t.Errorf("got terms %+v and %+v, want them to differ only in the checksum of term 4", one, two)
	}
	if open[1].Sum != 0 {
		t.Errorf("got %+v, want no checksum for an uncommitted request", open)
	}
}

// TestForcedRemovals checks that a member removal without a request ID is attributed to
// --force-new-cluster, unless it was overwritten.
func TestForcedRemovals(t *testing.T) {
	forced := func(id *uint64, overwritten bool) []uint64 {
		dir := filepath.Join(t.TempDir(), "etcd")
		l := newTestWAL(t, walOf(dir), 2)
		l.save(t, 0, 1, 3)
		data := must(proto.Marshal(&raftpb.ConfChange{Id: id, Type: raftpb.ConfChangeRemoveNode.Enum(), NodeId: proto.Uint64(5)}))(t)
		if err := l.w.Save(&raftpb.HardState{Term: &l.term, Vote: proto.Uint64(1), Commit: proto.Uint64(3)},
			[]*raftpb.Entry{{Type: raftpb.EntryConfChange.Enum(), Term: &l.term, Index: proto.Uint64(4), Data: data}}); err != nil {
			t.Fatal(err)
		}
		if overwritten {
			l.term = 3
			l.save(t, 3, 4, 5)
		}
		if err := l.w.Close(); err != nil {
			t.Fatal(err)
		}
		return must(datadir.Inspect(t.Context(), dir, ""))(t).Log.Value.Forced
	}
	if by := forced(nil, false); !slices.Equal(by, []uint64{4}) {
		t.Errorf("got forced entries %v, want [4]", by)
	}
	if asked, gone := forced(proto.Uint64(9), false), forced(nil, true); len(asked)+len(gone) > 0 {
		t.Errorf("got forced entries %v (requested) and %v (overwritten), want none", asked, gone)
	}
}
