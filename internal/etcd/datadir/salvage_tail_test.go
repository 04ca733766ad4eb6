package datadir

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"go.etcd.io/bbolt"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/etcd/server/v3/storage/wal/walpb"
	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/zap"
	"golang.org/x/sys/unix"
	"google.golang.org/protobuf/proto"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/etcd/datadir/internal/bolt"
)

type raftRequest = pb.InternalRaftRequest

func putRequest(key string, lease int64) *raftRequest {
	return &raftRequest{Put: &pb.PutRequest{Key: []byte(key), Lease: lease}}
}

// addRoleRequest returns a request that the appender cannot handle, so etcd's own applier takes over.
func addRoleRequest() *raftRequest {
	return &raftRequest{AuthRoleAdd: &pb.AuthRoleAddRequest{Name: "reader"}}
}

// writeWAL writes a WAL that starts after the given index and contains the requests, all in one term.
func writeWAL(t *testing.T, after, term uint64, requests ...*raftRequest) string {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "wal")
	w, err := wal.Create(zap.NewNop(), dir, nil)
	if err != nil {
		t.Fatal(err)
	}
	var entries []*raftpb.Entry
	for i, r := range requests {
		r.Header = &pb.RequestHeader{ID: 7}
		data, failed := proto.Marshal(r)
		entries, err = append(entries, &raftpb.Entry{Term: &term, Index: new(after + uint64(i) + 1), Data: data}), errors.Join(err, failed)
	}
	if after > 0 {
		err = errors.Join(err, w.SaveSnapshot(&walpb.Snapshot{Index: &after, Term: &term, ConfState: &raftpb.ConfState{Voters: []uint64{1}}}))
	}
	if err := errors.Join(err, w.Save(&raftpb.HardState{Term: &term, Commit: &after}, entries), w.Close()); err != nil {
		t.Fatal(err)
	}
	return dir
}

func salvaged(t *testing.T, s cluster.MemberFiles) Report {
	t.Helper()
	r, err := Salvage(t.Context(), s, filepath.Join(t.TempDir(), "image"), nil)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// seedImage salvages the db of a real etcd.
func seedImage(t *testing.T) Report {
	t.Helper()
	return salvaged(t, cluster.MemberFiles{DB: writeSource(t, seeds(t, ".db")[1], nil).DB})
}

// withWAL returns a Source with the image from and a WAL that continues it with the requests.
func withWAL(t *testing.T, from Report, requests ...*raftRequest) cluster.MemberFiles {
	t.Helper()
	return cluster.MemberFiles{DB: from.Image, WALDir: writeWAL(t, from.LastIndex, from.LastTerm, requests...)}
}

func TestSalvageStopsAtRequestedRevision(t *testing.T) {
	db := seedImage(t)
	for applier, s := range map[string]cluster.MemberFiles{
		"Salvor's": withWAL(t, db, putRequest("a", 0), putRequest("b", 0), putRequest("c", 0)),
		"etcd's":   withWAL(t, db, addRoleRequest(), putRequest("a", 0), putRequest("b", 0), putRequest("c", 0)),
	} {
		for wanted, want := range map[int64]int64{0: 0, 2: 2, 9: 3} {
			s.Until = db.Revision + wanted
			if r := salvaged(t, s); r.Revision != db.Revision+want || r.Keys != db.Keys+want {
				t.Errorf("%s applier, until +%d: got %d more revisions and %d more keys, want %d", applier, wanted, r.Revision-db.Revision, r.Keys-db.Keys, want)
			}
		}
	}
}

func TestSalvageDeletesKeysOfRevokedLease(t *testing.T) {
	db := salvaged(t, withWAL(t, seedImage(t), &raftRequest{LeaseGrant: &pb.LeaseGrantRequest{ID: 77, TTL: 60}}, putRequest("a", 77), putRequest("b", 77)))
	if r := salvaged(t, withWAL(t, db, putRequest("c", 0), &raftRequest{LeaseRevoke: &pb.LeaseRevokeRequest{ID: 77}})); r.Keys != db.Keys-1 || r.Applied != 2 {
		t.Errorf("%d keys of %d after %d entries: want two gone and one new", r.Keys, db.Keys, r.Applied)
	}
}

func TestSalvageRejectsWritesDuringAlarm(t *testing.T) {
	alarm := func(a pb.AlarmRequest_AlarmAction) *raftRequest {
		return &raftRequest{Alarm: &pb.AlarmRequest{Action: a, MemberID: 1, Alarm: pb.AlarmType_NOSPACE}}
	}
	db := salvaged(t, withWAL(t, seedImage(t), alarm(pb.AlarmRequest_ACTIVATE)))
	if r := salvaged(t, withWAL(t, db, putRequest("refused", 0), alarm(pb.AlarmRequest_DEACTIVATE), putRequest("taken", 0))); r.Keys != db.Keys+1 || r.Applied != 3 {
		t.Errorf("%d new keys after %d entries, want one", r.Keys-db.Keys, r.Applied)
	}
}

func TestSalvageAppliesCompaction(t *testing.T) {
	db := seedImage(t)
	for _, more := range [][]*raftRequest{nil, {addRoleRequest()}} {
		compaction := &raftRequest{Compaction: &pb.CompactionRequest{Revision: db.Revision + 2}}
		r := salvaged(t, withWAL(t, db, append([]*raftRequest{putRequest("a", 0), putRequest("a", 0), compaction}, more...)...))
		if got := countRecords(t, r.Image); got != r.Keys || r.Applied != 3+len(more) {
			t.Errorf("%d records of %d keys after %d entries, want one for each", got, r.Keys, r.Applied)
		}
	}
}

// countRecords returns the number of records in an image's key bucket.
func countRecords(t *testing.T, image string) (n int64) {
	t.Helper()
	db, err := bbolt.Open(image, 0o600, &bbolt.Options{ReadOnly: true})
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	if err := db.View(func(tx *bbolt.Tx) error { n = int64(tx.Bucket([]byte("key")).Stats().KeyN); return nil }); err != nil {
		t.Fatal(err)
	}
	return n
}

// TestAppenderHandlesAnOrdinaryWAL matters because etcd's applier would index the whole db in memory.
func TestAppenderHandlesAnOrdinaryWAL(t *testing.T) {
	leased := salvaged(t, withWAL(t, seedImage(t), &raftRequest{LeaseGrant: &pb.LeaseGrantRequest{ID: 77, TTL: 60}}, putRequest("a", 77)))
	s := withWAL(t, leased, putRequest("b", 0), &raftRequest{LeaseRevoke: &pb.LeaseRevokeRequest{ID: 77}})
	p, err := bolt.Open(s.DB)
	if err != nil {
		t.Fatal(err)
	}
	defer p.Close()
	work, err := os.Create(filepath.Join(t.TempDir(), "work"))
	if err != nil {
		t.Fatal(err)
	}
	defer work.Close()
	m := &progressMeter{report: func(int64, int64) {}}
	rest, err := tailOf(t.Context(), s, p)
	db, failed := copyVerified(t.Context(), s.DB, p, work, rest, m)
	if err = errors.Join(err, failed); err != nil {
		t.Fatal(err)
	}
	defer db.checked.checker.close()
	if n, err := appendTail(t.Context(), work, p, db, rest, &Report{}, m); n != 2 || err != nil {
		t.Errorf("appended %d entries, %v; want 2", n, err)
	}
}

// TestSalvageRejectsOneBadRecord also checks that a bad meta page is not counted, because the other
// one is valid.
func TestSalvageRejectsOneBadRecord(t *testing.T) {
	db, err := os.ReadFile(salvaged(t, withWAL(t, seedImage(t), putRequest("the key", 0))).Image)
	if err != nil {
		t.Fatal(err)
	}
	db = bytes.ReplaceAll(db, []byte("\x07the key"), []byte("\x7fthe key")) // its length
	clear(db[:4096])
	_, err = Salvage(t.Context(), cluster.MemberFiles{DB: writeSource(t, db, nil).DB}, filepath.Join(t.TempDir(), "image"), nil)
	if err == nil || !strings.Contains(err.Error(), "damaged (1 defect,") {
		t.Errorf("got %v, want an error about exactly one defect", err)
	}
}

func TestImageMetaPagesAgree(t *testing.T) {
	db := seedImage(t)
	for _, request := range []*raftRequest{putRequest("a", 0), addRoleRequest()} {
		b, err := os.ReadFile(salvaged(t, withWAL(t, db, request, putRequest("b", 0))).Image)
		const root, txid = 32, 64 // offsets in the page
		if err != nil || !bytes.Equal(b[root:txid], b[4096+root:4096+txid]) {
			t.Errorf("after %v the meta pages differ (%v)", request, err)
		}
	}
}

func TestSalvageRejectsWALOfAnotherHistory(t *testing.T) {
	db := seedImage(t)
	var requests []*raftRequest
	for range db.LastIndex + 1 {
		requests = append(requests, putRequest("a", 0))
	}
	_, err := Salvage(t.Context(), cluster.MemberFiles{DB: db.Image, WALDir: writeWAL(t, 0, db.LastTerm+1, requests...)}, filepath.Join(t.TempDir(), "image"), nil)
	if err == nil || !strings.Contains(err.Error(), "belongs to another history") {
		t.Errorf("got %v, want an error about another history", err)
	}
}

func TestFinishedSalvageIsNotRepeated(t *testing.T) {
	s := cluster.MemberFiles{DB: seedImage(t).Image}
	first := salvaged(t, s)
	again, err := Salvage(t.Context(), s, first.Image, func(int64, int64) { t.Error("progress was reported, so the salvage ran again") })
	if err != nil || again.SHA256 != first.SHA256 {
		t.Errorf("got %+v, %v; want the first result", again, err)
	}
}

// TestSalvageChecksFreeSpaceFirst checks the space that it requires: two copies of the db, three of
// the WAL entries, and a margin.
func TestSalvageChecksFreeSpaceFirst(t *testing.T) {
	small := t.TempDir()
	if err := unix.Mount("tmpfs", small, "tmpfs", 0, "size=1m"); err != nil {
		t.Skipf("mounting needs root: %v", err)
	}
	defer unix.Unmount(small, unix.MNT_DETACH)
	db := seedImage(t)
	_, err := Salvage(t.Context(), withWAL(t, db, putRequest(strings.Repeat("k", 100_000), 0)), filepath.Join(small, "image"), nil)
	var free, needed int64
	if _, failed := fmt.Sscanf(fmt.Sprint(err), "salvage "+db.Image+": "+small+" has %d bytes free, but %d are needed", &free, &needed); failed != nil {
		t.Fatalf("got %v, want an error about free space", err)
	}
	if want := 2*db.Bytes + 300_000 + 64<<20; needed < want-1000 || needed > want+1000 {
		t.Errorf("it requires %d bytes, want about %d", needed, want)
	}
}

func TestReceivedDBReplacesOnlyAnOlderDB(t *testing.T) {
	db := seedImage(t)
	for ahead := range uint64(2) {
		sent := filepath.Join(filepath.Dir(db.Image), fmt.Sprintf("%016x.snap.db", db.LastIndex+ahead))
		if err := os.Link(db.Image, sent); err != nil {
			t.Fatal(err)
		}
		log := writeWAL(t, db.LastIndex+ahead, db.LastTerm)
		if got := effectiveDB(t.Context(), db.Image, log); (got == sent) != (ahead > 0) {
			t.Errorf("received db %d entries ahead: got %s, want the received db only if it is ahead", ahead, got)
		}
		if broken := filepath.Join(filepath.Dir(db.Image), "db"); os.WriteFile(broken, []byte("no db"), 0o600) != nil || effectiveDB(t.Context(), broken, log) != broken {
			t.Error("effectiveDB skipped an unreadable db, but etcd would fail to start on it")
		}
	}
}
