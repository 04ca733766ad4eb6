package wal

import (
	"context"
	"os"
	"path/filepath"
	"testing"

	"github.com/salvor-project/salvor/test/corpus"
)

// FuzzFrame parses the input as a WAL segment. Parsing must always advance and stay in bounds, and
// resync must return an offset after the damage.
func FuzzFrame(f *testing.F) {
	for _, b := range seeds(f) {
		f.Add(b, uint16(0))
		f.Add(b[:len(b)/2], uint16(8))
	}
	f.Fuzz(func(t *testing.T, b []byte, at uint16) {
		off := int64(at)
		for range len(b)/8 + 2 {
			r, err := ParseFrame(b, off)
			if err != nil {
				again, c, ok := resync(b, r)
				if ok && (again <= off || again >= int64(len(b)) || !c.known) {
					t.Fatalf("after damage at %d, resync returned %d for %d bytes", off, again, len(b))
				}
				return
			}
			if r.End <= off || r.End > int64(len(b)) || len(r.Data) > len(b) {
				t.Fatalf("invalid frame from %d to %d of %d bytes", off, r.End, len(b))
			}
			isTorn(b, r)
			off = r.End
		}
		t.Fatal("parsing does not terminate")
	})
}

// FuzzWAL reads the input as the only segment of a WAL, and then reads each entry that it found again.
func FuzzWAL(f *testing.F) {
	for _, b := range seeds(f) {
		f.Add(b)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		dir := t.TempDir()
		path := filepath.Join(dir, "0000000000000000-0000000000000000.wal")
		if err := os.WriteFile(path, b, 0o600); err != nil {
			t.Fatal(err)
		}
		l, err := Read(context.Background(), dir, false)
		if err != nil {
			t.Fatal(err)
		}
		for _, r := range l.runs {
			for i := r.base + 1; i <= r.last(); i++ {
				ref := r.at(i)
				if _, err = l.parseEntryAt(b, ref); err != nil {
					t.Fatalf("entry %d cannot be read again: %v", ref.Index, err)
				}
			}
		}
		if l.Intact {
			for _, d := range l.Damage {
				if d.Kind != "wal-torn-tail" {
					t.Fatalf("the WAL is marked intact despite %+v", d)
				}
			}
		}
	})
}

// seeds returns the WALs, without trailing zeros, that etcd 3.4.23 and 3.6.16 left when they were killed.
func seeds(f testing.TB) [][]byte {
	f.Helper()
	return corpus.Read(f, "testdata/*.wal.gz")
}
