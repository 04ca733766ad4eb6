package datadir_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/etcd/server/v3/storage/wal/walpb"
	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/zap"
	"google.golang.org/protobuf/proto"
)

// snapshotFromLeader simulates a lagging follower that crashes at each step of installing a
// leader's snapshot: after writing the record, after committing it, and before renaming the db.
func (c crashed) snapshotFromLeader(t *testing.T) {
	dir := c.copy(t, c.dir)
	old := must(datadir.ReadMetadata(t.Context(), dbOf(dir)))(t)
	sent := must(datadir.ReadMetadata(t.Context(), dbOf(c.stopped)))(t)
	applied, index := old.ConsistentIndex, sent.ConsistentIndex
	if index <= applied+3 {
		t.Fatalf("entries %d and %d: the test proves nothing", applied, index)
	}
	log := newTestWAL(t, walOf(dir), old.Term)
	log.save(t, applied, 1, applied+2)
	if err := log.w.SaveSnapshot(&walpb.Snapshot{Index: &index, Term: &old.Term, ConfState: &raftpb.ConfState{}}); err != nil {
		t.Fatal(err)
	}
	reaches := func(when string, snapshot, last uint64) {
		t.Helper()
		valid := must(wal.ValidSnapshotEntries(zap.NewNop(), walOf(dir)))(t)
		if got := valid[len(valid)-1].GetIndex(); got != snapshot {
			t.Errorf("%s: etcd starts from snapshot %d, want %d", when, got, snapshot)
		}
		d := must(datadir.Inspect(t.Context(), dir, ""))(t)
		if l := d.Log.Value; l.SnapshotIndex != snapshot || l.LastIndex != last || !l.Intact || len(d.Damage) > 0 {
			t.Errorf("%s: got WAL %+v, damage %+v; want snapshot %d and last index %d", when, l, d.Damage, snapshot, last)
		}
	}
	salvage := func() (datadir.Report, error) {
		return datadir.Salvage(t.Context(), source(dir), filepath.Join(t.TempDir(), "i"), nil)
	}
	reaches("the record alone", 0, applied+2)
	if r, err := salvage(); err != nil || r.LastIndex != applied+2 || r.Applied != 2 {
		t.Errorf("the record alone: got %+v, %v; want 2 entries applied", r, err)
	}
	log.save(t, applied, applied+1, applied+3)
	reaches("etcd went on without it", 0, applied+3)
	if r, err := salvage(); err != nil || r.LastIndex != applied+3 || r.Applied != 3 {
		t.Errorf("etcd went on without it: got %+v, %v; want 3 entries applied", r, err)
	}
	if err := log.w.SaveSnapshot(&walpb.Snapshot{Index: &index, Term: &old.Term, ConfState: &raftpb.ConfState{}}); err != nil {
		t.Fatal(err)
	}
	log.save(t, index, 0, 0)
	reaches("committed", index, index)
	if r, err := salvage(); err == nil || !strings.Contains(err.Error(), fmt.Sprintf("entries %d to %d are missing", applied+1, index)) {
		t.Errorf("committed, without the db that was sent: got %+v, %v; want an error about missing entries", r, err)
	}
	copyFile(t, dbOf(c.stopped), filepath.Join(filepath.Dir(dbOf(dir)), fmt.Sprintf("%016x.snap.db", index)))
	for _, when := range []string{"beside the old db", "without a db"} {
		reaches(when, index, index)
		if d := must(datadir.Inspect(t.Context(), dir, ""))(t); d.DB.Value.ConsistentIndex != index || !strings.HasSuffix(d.Received, ".snap.db") {
			t.Errorf("%s: got applied index %d, want %d from the received db", when, d.DB.Value.ConsistentIndex, index)
		}
		if r := check(t, dir, datadir.L3); !r.Passed || r.Revision != c.live.Revision || !strings.HasSuffix(r.DB, ".snap.db") {
			t.Errorf("%s: got check %+v, want the received db to pass at revision %d", when, r, c.live.Revision)
		}
		if r, err := salvage(); err != nil || r.Content != c.live {
			t.Errorf("%s: got %+v, %v; want all data", when, r, err)
		}
		if err := os.RemoveAll(dbOf(dir)); err != nil {
			t.Fatal(err)
		}
	}
}

// testWAL is a WAL that a test writes record by record.
type testWAL struct {
	w    *wal.WAL
	term uint64
	key  string // the key that the entries put
}

// newTestWAL replaces the WAL in dir with an empty one.
func newTestWAL(t *testing.T, dir string, term uint64) testWAL {
	t.Helper()
	if err := os.RemoveAll(dir); err != nil {
		t.Fatal(err)
	}
	w := must(wal.Create(zap.NewNop(), dir, nil))(t)
	t.Cleanup(func() { w.Close() })
	return testWAL{w, term, "k"}
}

// save writes a put entry for each index in [from, to], or none if from is 0, and the commit index.
func (l testWAL) save(t *testing.T, commit, from, to uint64) {
	t.Helper()
	put := must(proto.Marshal(&etcdserverpb.InternalRaftRequest{Header: &etcdserverpb.RequestHeader{ID: 7}, Put: &etcdserverpb.PutRequest{Key: []byte(l.key)}}))(t)
	var list []*raftpb.Entry
	for i := from; from > 0 && i <= to; i++ {
		list = append(list, &raftpb.Entry{Type: raftpb.EntryNormal.Enum(), Term: &l.term, Index: proto.Uint64(i), Data: put})
	}
	if err := errors.Join(l.w.Save(&raftpb.HardState{Term: &l.term, Vote: proto.Uint64(1), Commit: &commit}, list), l.w.Sync()); err != nil {
		t.Fatal(err)
	}
}
