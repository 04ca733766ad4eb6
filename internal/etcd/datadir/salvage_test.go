package datadir

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/etcd/server/v3/storage/wal/walpb"
	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/zap"
)

// TestSalvageFailsIfSourceChanges checks that no image is published if the source is modified
// meanwhile.
func TestSalvageFailsIfSourceChanges(t *testing.T) {
	for _, changed := range []string{"db", "log"} {
		s := writeSource(t, seeds(t, ".db")[1], seeds(t, ".wal")[1])
		path := s.DB
		if changed == "log" {
			path = filepath.Join(s.WALDir, "0000000000000000-0000000000000000.wal")
		}
		out, touched := filepath.Join(t.TempDir(), "image"), false
		_, err := Salvage(t.Context(), s, out, func(int64, int64) {
			if !touched {
				touched = true
				if err := os.Chtimes(path, time.Time{}, time.Now().Add(time.Hour)); err != nil {
					t.Error(err)
				}
			}
		})
		if err == nil || !strings.Contains(err.Error(), "changed while it was being read") || !touched {
			t.Errorf("the %s was modified: got %v, want an error about the change", changed, err)
		}
		if _, err := os.Stat(out); err == nil {
			t.Errorf("the %s was modified, but an image was published", changed)
		}
	}
}

// TestReceivedDBCountsOnlyWhenStopped checks that a db received from the leader is used for a
// stopped member, but not while etcd has its own db locked.
func TestReceivedDBCountsOnlyWhenStopped(t *testing.T) {
	const sent = 50
	s := writeSource(t, seeds(t, ".db")[1], nil)
	if err := os.RemoveAll(s.WALDir); err != nil {
		t.Fatal(err)
	}
	w, err := wal.Create(zap.NewNop(), s.WALDir, nil)
	if err != nil {
		t.Fatal(err)
	}
	snapshot := &walpb.Snapshot{Index: new(uint64(sent)), Term: new(uint64(2)), ConfState: &raftpb.ConfState{Voters: []uint64{1}}}
	if err := w.SaveSnapshot(snapshot); err != nil {
		t.Fatal(err)
	}
	if err := w.Save(&raftpb.HardState{Term: new(uint64(2)), Vote: new(uint64(1)), Commit: new(uint64(sent))}, nil); err != nil {
		t.Fatal(err)
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	received := filepath.Join(filepath.Dir(s.DB), fmt.Sprintf("%016x.snap.db", sent))
	if err := os.WriteFile(received, seeds(t, ".db")[1], 0o600); err != nil {
		t.Fatal(err)
	}
	if got := effectiveDB(t.Context(), s.DB, s.WALDir); got != received {
		t.Errorf("stopped member: got %s, want %s", got, received)
	}
	etcd, err := os.Open(s.DB)
	if err != nil {
		t.Fatal(err)
	}
	defer etcd.Close()
	if err := syscall.Flock(int(etcd.Fd()), syscall.LOCK_EX); err != nil { // as bbolt does
		t.Fatal(err)
	}
	if got := effectiveDB(t.Context(), s.DB, s.WALDir); got != s.DB {
		t.Errorf("running member: got %s, want %s", got, s.DB)
	}
}
