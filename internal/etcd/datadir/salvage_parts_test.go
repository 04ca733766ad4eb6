package datadir

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/etcd/datadir/internal/bolt"
	"github.com/salvor-project/salvor/internal/etcd/datadir/internal/wal"
	"github.com/salvor-project/salvor/internal/etcd/datadir/internal/wire"
)

func TestAppliedEntriesAreCountedByKind(t *testing.T) {
	r := Report{Commit: 2}
	for i, k := range []wire.Kind{wire.KindMembership, wire.KindV2, wire.KindV2} {
		r.count(k, wal.Ref{Index: uint64(i + 1)})
	}
	if got := fmt.Sprint(r.Applied, r.AboveCommit, r.Membership, r.V2); got != "3 1 1 2" {
		t.Errorf("Applied, AboveCommit, Membership, V2 = %s, want 3 1 1 2", got)
	}
}

func TestDeviceOfMissingPath(t *testing.T) {
	dir := t.TempDir()
	if got, want := deviceOf(filepath.Join(dir, "a", "b")), deviceOf(dir); got != want || want == 0 || want == deviceOf(os.DevNull) {
		t.Errorf("got device %d, want %d as for its existing ancestor", got, want)
	}
}

// TestSalvageProgressTotal checks the number of remaining entries and the announced number of bytes.
func TestSalvageProgressTotal(t *testing.T) {
	s := writeSource(t, seeds(t, ".db")[1], seeds(t, ".wal")[1])
	p, err := bolt.Open(s.DB)
	if err != nil {
		t.Fatal(err)
	}
	defer p.Close()
	rest, err := tailOf(t.Context(), s, p)
	if err != nil {
		t.Fatal(err)
	}
	var announced int64
	r, err := Salvage(t.Context(), s, filepath.Join(t.TempDir(), "image"), func(done, total int64) {
		if done < 0 || done > total {
			t.Errorf("progress %d of %d is out of range", done, total)
		}
		if announced == 0 {
			announced = total
		}
	})
	if err != nil || r.Applied == 0 || r.Commit == 0 || rest.Remaining() != r.Applied {
		t.Fatalf("%d entries were left and %d applied, %v", rest.Remaining(), r.Applied, err)
	}
	var entries int64
	if err := rest.Each(t.Context(), func(ref wal.Ref, _ wal.Entry) error { entries += int64(ref.Size); return nil }); err != nil {
		t.Fatal(err)
	}
	if read, written := p.Size+entries, p.Meta.Bytes()+entries; announced != read+written {
		t.Errorf("got a total of %d bytes, want %d read plus %d written", announced, read, written)
	}
	for next, want := range map[uint64]int{0: 0, r.LastIndex: 1, r.LastIndex + 5: 0} {
		if rest.Next = next; rest.Remaining() != want {
			t.Errorf("from entry %d of %d: got %d remaining, want %d", next, r.LastIndex, rest.Remaining(), want)
		}
	}
}

// TestSalvageDBWithoutWAL checks that a db on its own is salvaged completely or not at all, and
// that rewriteMetas truncates it after its last page.
func TestSalvageDBWithoutWAL(t *testing.T) {
	out := func() string { return filepath.Join(t.TempDir(), "image") }
	want, err := Salvage(t.Context(), writeSource(t, seeds(t, ".db")[1], seeds(t, ".wal")[1]), out(), nil)
	if err = errors.Join(err, rewriteMetas(t.Context(), want.Image)); err != nil {
		t.Fatal(err)
	}
	db, err := os.ReadFile(want.Image)
	if err != nil || int64(len(db)) != want.Bytes-sha256.Size {
		t.Fatalf("%d of %d bytes are left, %v", len(db), want.Bytes, err)
	}
	if got, err := Salvage(t.Context(), cluster.MemberFiles{DB: want.Image}, out(), nil); err != nil || got.Content != want.Content {
		t.Errorf("got %+v, %v; want %+v", got.Content, err, want.Content)
	}
	clear(db[2*4096:]) // all but the meta pages
	if _, err := Salvage(t.Context(), cluster.MemberFiles{DB: writeSource(t, db, nil).DB}, out(), nil); err == nil || !strings.Contains(err.Error(), "at byte") {
		t.Errorf("without its pages: got %v, want an error with an offset", err)
	}
}

func TestReceivedDBIsIgnoredWithoutWAL(t *testing.T) {
	s := writeSource(t, nil, nil)
	if err := os.WriteFile(filepath.Join(filepath.Dir(s.DB), "0000000000000032.snap.db"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if got := effectiveDB(t.Context(), s.DB, s.WALDir+"-gone"); got != s.DB {
		t.Errorf("effectiveDB = %s, want %s", got, s.DB)
	}
}
