package collect

import (
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/etcd/server/v3/storage/wal/walpb"
	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/zap"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/etcd/opener"
)

// leaderIndex is beyond the last entry that the test db has applied.
const leaderIndex uint64 = 50

// afterLeaderSnapshot returns a stopped member whose WAL starts at leaderIndex, with an older db.
func afterLeaderSnapshot(t *testing.T, entries ...*raftpb.Entry) cluster.Member {
	t.Helper()
	must := func(errs ...error) {
		t.Helper()
		if err := errors.Join(errs...); err != nil {
			t.Fatal(err)
		}
	}
	m := cluster.Member{Name: "m1", Host: "h1", DataDir: t.TempDir()}
	f, err := os.Open("../../etcd/datadir/internal/bolt/testdata/3.6.16.db.gz")
	must(err)
	defer f.Close()
	z, err := gzip.NewReader(f)
	must(err)
	db, err := io.ReadAll(z)
	must(err, os.MkdirAll(filepath.Dir(m.DB()), 0o700), os.WriteFile(m.DB(), db, 0o600))
	w, err := wal.Create(zap.NewNop(), m.WAL(), nil)
	must(err)
	must(w.SaveSnapshot(&walpb.Snapshot{Index: new(leaderIndex), Term: new(uint64(2)), ConfState: &raftpb.ConfState{Voters: []uint64{1}}}),
		w.Save(&raftpb.HardState{Term: new(uint64(2)), Commit: new(leaderIndex)}, entries), w.Close())
	return m
}

func TestTheDBThatTheLeaderSentIsPreferred(t *testing.T) {
	m := afterLeaderSnapshot(t)
	want := filepath.Join(filepath.Dir(m.DB()), fmt.Sprintf("%016x.snap.db", leaderIndex))
	if err := os.Link(m.DB(), want); err != nil {
		t.Fatal(err)
	}
	in, err := opener.Open(t.Context(), m.DataDir, opener.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer in.Close()
	if got, err := storedDB(t.Context(), in, cluster.SourceSurvivor); got != want || err != nil {
		t.Errorf("got %s, %v; want %s", got, err, want)
	}
}

func TestMemberWithAGapBeforeItsWALIsRefused(t *testing.T) {
	m := afterLeaderSnapshot(t, &raftpb.Entry{Index: new(leaderIndex + 1), Term: new(uint64(2))})
	cfg := cluster.Config{Members: []cluster.Member{m}}
	_, err := WriteStoredRecords(t.Context(), cfg, t.TempDir(), cluster.ParseSource("survivor:m1"), 0, io.Discard)
	if want := "use snapshot:h1:" + m.DB(); err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want an error with %q", err, want)
	}
}
