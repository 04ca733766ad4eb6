package walstream

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	etcdwal "go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/etcd/server/v3/storage/wal/walpb"
	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/zap"
	"google.golang.org/protobuf/proto"
)

// growingWAL is a WAL of cluster 7 that is written with etcd's own code.
type growingWAL struct {
	*testing.T
	dir string
	w   *etcdwal.WAL
}

func newGrowingWAL(t *testing.T, dir string) growingWAL {
	metadata, _ := proto.Marshal(&etcdserverpb.Metadata{ClusterID: new(uint64(7))})
	w, err := etcdwal.Create(zap.NewNop(), dir, metadata)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { w.Close() })
	return growingWAL{t, dir, w}
}

func (g growingWAL) save(term, from, to, commit uint64, size int) {
	var all []*raftpb.Entry
	for i := from; i <= to; i++ {
		all = append(all, &raftpb.Entry{Term: &term, Index: new(i), Data: []byte(strings.Repeat("x", size))})
	}
	if err := g.w.Save(&raftpb.HardState{Term: &term, Commit: &commit}, all); err != nil {
		g.Fatal(err)
	}
}

// expectRead reads once and compares the entries, formatted as TERM/INDEX, with want.
func (g growingWAL) expectRead(f *Follower, applied Applied, want string) {
	g.Helper()
	entries, err := f.Read(applied, 1<<20)
	var got []string
	for _, e := range entries {
		got = append(got, fmt.Sprintf("%d/%d", e.Term, e.Index))
	}
	if err != nil || strings.Join(got, " ") != want {
		g.Fatalf("read %v, %v; want %s", got, err, want)
	}
}

func TestFollowerReturnsOnlyCommittedEntries(t *testing.T) {
	g := newGrowingWAL(t, filepath.Join(t.TempDir(), "wal"))
	f := Follow(7, 2, g.dir)
	defer f.Close()
	g.save(1, 1, 6, 2, 10)
	g.expectRead(f, Applied{}, "1/2")
	g.expectRead(f, Applied{3, 1}, "1/3")
	g.expectRead(f, Applied{5, 2}, "") // a new leader's entries, which are not in the file yet
	g.save(2, 5, 7, 6, 3*followChunk/2)
	g.expectRead(f, Applied{5, 2}, "1/4 2/5")
	g.expectRead(f, Applied{}, "2/6")

	// A leader's snapshot replaces 2/7, which was never committed.
	if err := g.w.SaveSnapshot(&walpb.Snapshot{Index: new(uint64(20)), Term: new(uint64(3)), ConfState: &raftpb.ConfState{Voters: []uint64{1}}}); err != nil {
		t.Fatal(err)
	}
	g.save(3, 1, 0, 20, 0)
	g.save(3, 21, 22, 22, 10)
	g.expectRead(f, Applied{}, "3/21 3/22")
	late := Follow(7, 5, g.dir)
	defer late.Close()
	g.expectRead(late, Applied{}, "2/5 2/6")
	g.expectRead(late, Applied{}, "3/21 3/22")

	g.save(4, 22, 22, 22, 10)
	if _, err := f.Read(Applied{}, 1); !errors.Is(err, ErrReplaced) {
		t.Errorf("after a committed entry was rewritten: got %v, want ErrReplaced", err)
	}
}

func TestFollowerDetectsAnotherWAL(t *testing.T) {
	g := newGrowingWAL(t, filepath.Join(t.TempDir(), "wal"))
	g.save(1, 1, 1, 1, 10)
	f, other := Follow(7, 1, g.dir), Follow(8, 1, g.dir)
	defer f.Close()
	defer other.Close()
	if got, err := other.Read(Applied{}, 1); err == nil {
		t.Errorf("another cluster's WAL: got %v, want an error", got)
	}
	g.expectRead(f, Applied{}, "1/1")
	if err := os.Rename(g.dir, g.dir+".old"); err != nil {
		t.Fatal(err)
	}
	newGrowingWAL(t, g.dir)
	if _, err := f.Read(Applied{}, 1); !errors.Is(err, ErrReplaced) {
		t.Errorf("after the directory was replaced: got %v, want ErrReplaced", err)
	}
}

func TestFollowerKeepsReadingADeletedWAL(t *testing.T) {
	g := newGrowingWAL(t, filepath.Join(t.TempDir(), "wal"))
	f := Follow(7, 1, g.dir)
	defer f.Close()
	g.expectRead(f, Applied{}, "")
	if err := os.RemoveAll(g.dir); err != nil {
		t.Fatal(err)
	}
	g.save(1, 1, 2, 2, 10)
	g.expectRead(f, Applied{}, "1/1 1/2")
	newGrowingWAL(t, g.dir)
	if _, err := f.Read(Applied{}, 1); !errors.Is(err, ErrReplaced) {
		t.Errorf("after etcd started empty: got %v, want ErrReplaced", err)
	}
}

func TestPinOutlivesADeletionInAnyOrder(t *testing.T) {
	g := newGrowingWAL(t, filepath.Join(t.TempDir(), "wal"))
	var pin Pin
	defer pin.Release()
	if pin.Refresh(g.dir) {
		t.Error("an intact WAL counts as deleted")
	}
	older := filepath.Join(g.dir, "0000000000000000-0000000000000001.wal")
	if err := errors.Join(os.Remove(pin.pinned.Path), os.WriteFile(older, nil, 0o600), os.Chtimes(older, time.Time{}, time.Unix(1, 0))); err != nil {
		t.Fatal(err)
	}
	if !pin.Refresh(g.dir) || os.RemoveAll(g.dir) != nil || !pin.Refresh(g.dir) {
		t.Error("the deletion was not noticed")
	}
	g.save(1, 1, 2, 2, 10)
	f := Follow(7, 1, g.dir)
	defer f.Close()
	f.Pin = &pin
	g.expectRead(f, Applied{}, "1/1 1/2")
}

// TestFollowerWaitsForACompleteRecord grows a file one byte at a time.
func TestFollowerWaitsForACompleteRecord(t *testing.T) {
	g := newGrowingWAL(t, filepath.Join(t.TempDir(), "wal"))
	g.save(1, 1, 3, 3, 50)
	const name = "0000000000000000-0000000000000000.wal"
	whole, err := os.ReadFile(filepath.Join(g.dir, name))
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	file, err := os.Create(filepath.Join(dir, name))
	if err != nil || file.Truncate(4096) != nil {
		t.Fatal(err)
	}
	defer file.Close()
	f, got := Follow(7, 1, dir), ""
	defer f.Close()
	for n := range 600 {
		_, werr := file.Write(whole[n : n+1])
		entries, err := f.Read(Applied{3, 1}, 1<<20)
		if err = errors.Join(werr, err); err != nil {
			t.Fatalf("at byte %d: %v", n, err)
		}
		for _, e := range entries {
			got += string(e.Data)
		}
	}
	if got != strings.Repeat("x", 150) {
		t.Errorf("read %q, want 150 times x", got)
	}
}
