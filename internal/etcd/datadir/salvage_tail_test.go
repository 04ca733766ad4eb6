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
)

type logged = pb.InternalRaftRequest

func putting(key string, lease int64) *logged {
	return &logged{Put: &pb.PutRequest{Key: []byte(key), Lease: lease}}
}

// addingRole is a request that only etcd's own applier understands: it takes over there.
func addingRole() *logged { return &logged{AuthRoleAdd: &pb.AuthRoleAddRequest{Name: "reader"}} }

// writeLog makes a log that begins behind an entry and has some requests, all of one term.
func writeLog(t *testing.T, behind, term uint64, requests ...*logged) string {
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
		entries, err = append(entries, &raftpb.Entry{Term: &term, Index: new(behind + uint64(i) + 1), Data: data}), errors.Join(err, failed)
	}
	if behind > 0 {
		err = errors.Join(err, w.SaveSnapshot(&walpb.Snapshot{Index: &behind, Term: &term, ConfState: &raftpb.ConfState{Voters: []uint64{1}}}))
	}
	if err := errors.Join(err, w.Save(&raftpb.HardState{Term: &term, Commit: &behind}, entries), w.Close()); err != nil {
		t.Fatal(err)
	}
	return dir
}

func salvaged(t *testing.T, s Source) Report {
	t.Helper()
	r, err := Salvage(t.Context(), s, filepath.Join(t.TempDir(), "image"), nil)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// seedImage is the db of a real etcd.
func seedImage(t *testing.T) Report {
	t.Helper()
	return salvaged(t, Source{DB: layOut(t, seeds(t, ".db")[1], nil).DB})
}

// then is an image with a log that goes on from it.
func then(t *testing.T, from Report, requests ...*logged) Source {
	t.Helper()
	return Source{DB: from.Image, WALDir: writeLog(t, from.LastIndex, from.LastTerm, requests...)}
}

func TestASalvageEndsWithTheRevisionThatIsWanted(t *testing.T) {
	db := seedImage(t)
	for applier, s := range map[string]Source{
		"Salvor's": then(t, db, putting("a", 0), putting("b", 0), putting("c", 0)),
		"etcd's":   then(t, db, addingRole(), putting("a", 0), putting("b", 0), putting("c", 0)),
	} {
		for wanted, want := range map[int64]int64{0: 0, 2: 2, 9: 3} {
			s.Until = db.Revision + wanted
			if r := salvaged(t, s); r.Revision != db.Revision+want || r.Keys != db.Keys+want {
				t.Errorf("%s applier, %d revisions wanted: %d more, and %d keys", applier, wanted, r.Revision-db.Revision, r.Keys-db.Keys)
			}
		}
	}
}

func TestALeaseThatTheLogEndsTakesItsKeysOutOfTheDB(t *testing.T) {
	db := salvaged(t, then(t, seedImage(t), &logged{LeaseGrant: &pb.LeaseGrantRequest{ID: 77, TTL: 60}}, putting("a", 77), putting("b", 77)))
	if r := salvaged(t, then(t, db, putting("c", 0), &logged{LeaseRevoke: &pb.LeaseRevokeRequest{ID: 77}})); r.Keys != db.Keys-1 || r.Applied != 2 {
		t.Errorf("%d keys of %d after %d entries: want two gone and one new", r.Keys, db.Keys, r.Applied)
	}
}

func TestUnderAnAlarmTheLogIsAppliedAsEtcdDid(t *testing.T) {
	alarm := func(a pb.AlarmRequest_AlarmAction) *logged {
		return &logged{Alarm: &pb.AlarmRequest{Action: a, MemberID: 1, Alarm: pb.AlarmType_NOSPACE}}
	}
	db := salvaged(t, then(t, seedImage(t), alarm(pb.AlarmRequest_ACTIVATE)))
	if r := salvaged(t, then(t, db, putting("refused", 0), alarm(pb.AlarmRequest_DEACTIVATE), putting("taken", 0))); r.Keys != db.Keys+1 || r.Applied != 3 {
		t.Errorf("%d new keys after %d entries, want one", r.Keys-db.Keys, r.Applied)
	}
}

func TestACompactionInTheLogIsCarriedOut(t *testing.T) {
	db := seedImage(t)
	for _, more := range [][]*logged{nil, {addingRole()}} {
		compaction := &logged{Compaction: &pb.CompactionRequest{Revision: db.Revision + 2}}
		r := salvaged(t, then(t, db, append([]*logged{putting("a", 0), putting("a", 0), compaction}, more...)...))
		if got := records(t, r.Image); got != r.Keys || r.Applied != 3+len(more) {
			t.Errorf("%d records of %d keys after %d entries, want one for each", got, r.Keys, r.Applied)
		}
	}
}

// records counts the revisions of keys that an image holds.
func records(t *testing.T, image string) (n int64) {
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

// TestAnOrdinaryLogNeedsNoApplierOfEtcds, which would read the whole db into its memory.
func TestAnOrdinaryLogNeedsNoApplierOfEtcds(t *testing.T) {
	leased := salvaged(t, then(t, seedImage(t), &logged{LeaseGrant: &pb.LeaseGrantRequest{ID: 77, TTL: 60}}, putting("a", 77)))
	s := then(t, leased, putting("b", 0), &logged{LeaseRevoke: &pb.LeaseRevokeRequest{ID: 77}})
	p, err := openPages(s.DB)
	if err != nil {
		t.Fatal(err)
	}
	defer p.close()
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
		t.Errorf("%d of 2 entries are appended, %v", n, err)
	}
}

// TestADBWithOneBadRecordIsRefused; a bad meta page is not counted, since it has a twin.
func TestADBWithOneBadRecordIsRefused(t *testing.T) {
	db, err := os.ReadFile(salvaged(t, then(t, seedImage(t), putting("the key", 0))).Image)
	if err != nil {
		t.Fatal(err)
	}
	db = bytes.ReplaceAll(db, []byte("\x07the key"), []byte("\x7fthe key")) // its length
	clear(db[:4096])
	_, err = Salvage(t.Context(), Source{DB: layOut(t, db, nil).DB}, filepath.Join(t.TempDir(), "image"), nil)
	if err == nil || !strings.Contains(err.Error(), "damaged at 1 places") {
		t.Errorf("got %v", err)
	}
}

func TestBothMetaPagesOfAnImageTellTheSameTree(t *testing.T) {
	db := seedImage(t)
	for _, request := range []*logged{putting("a", 0), addingRole()} {
		b, err := os.ReadFile(salvaged(t, then(t, db, request, putting("b", 0))).Image)
		const root, txid = 32, 64 // where they lie in the page
		if err != nil || !bytes.Equal(b[root:txid], b[4096+root:4096+txid]) {
			t.Errorf("after %v they differ (%v)", request, err)
		}
	}
}

func TestALogOfAnotherHistoryIsNotApplied(t *testing.T) {
	db := seedImage(t)
	var requests []*logged
	for range db.LastIndex + 1 {
		requests = append(requests, putting("a", 0))
	}
	_, err := Salvage(t.Context(), Source{DB: db.Image, WALDir: writeLog(t, 0, db.LastTerm+1, requests...)}, filepath.Join(t.TempDir(), "image"), nil)
	if err == nil || !strings.Contains(err.Error(), "of another history") {
		t.Errorf("got %v", err)
	}
}

func TestAFinishedSalvageIsNotDoneAgain(t *testing.T) {
	s := Source{DB: seedImage(t).Image}
	first := salvaged(t, s)
	again, err := Salvage(t.Context(), s, first.Image, func(int64, int64) { t.Error("it works") })
	if err != nil || again.SHA256 != first.SHA256 {
		t.Errorf("got %+v, %v", again, err)
	}
}

// TestASalvageAsksForItsRoomFirst: for the db and what rewrites it, for the log's entries,
// and some to spare.
func TestASalvageAsksForItsRoomFirst(t *testing.T) {
	small := t.TempDir()
	if err := unix.Mount("tmpfs", small, "tmpfs", 0, "size=1m"); err != nil {
		t.Skipf("mounting needs root: %v", err)
	}
	defer unix.Unmount(small, unix.MNT_DETACH)
	db := seedImage(t)
	_, err := Salvage(t.Context(), then(t, db, putting(strings.Repeat("k", 100_000), 0)), filepath.Join(small, "image"), nil)
	var free, needed int64
	if _, failed := fmt.Sscanf(fmt.Sprint(err), "salvage "+db.Image+": "+small+" has %d bytes free and %d are needed", &free, &needed); failed != nil {
		t.Fatalf("got %v", err)
	}
	if want := 2*db.Bytes + 300_000 + 64<<20; needed < want-1000 || needed > want+1000 {
		t.Errorf("it asks for %d bytes, want about %d", needed, want)
	}
}

func TestOnlyADBBehindTheOneThatWasSentGivesWay(t *testing.T) {
	db := seedImage(t)
	for ahead := range uint64(2) {
		sent := filepath.Join(filepath.Dir(db.Image), fmt.Sprintf("%016x.snap.db", db.LastIndex+ahead))
		if err := os.Link(db.Image, sent); err != nil {
			t.Fatal(err)
		}
		log := writeLog(t, db.LastIndex+ahead, db.LastTerm)
		if got := effectiveDB(t.Context(), db.Image, log); (got == sent) != (ahead > 0) {
			t.Errorf("with one that is %d entries ahead it goes on from %s", ahead, got)
		}
		if broken := filepath.Join(filepath.Dir(db.Image), "db"); os.WriteFile(broken, []byte("no db"), 0o600) != nil || effectiveDB(t.Context(), broken, log) != broken {
			t.Error("a db that cannot be opened gives way: etcd would not start")
		}
	}
}
