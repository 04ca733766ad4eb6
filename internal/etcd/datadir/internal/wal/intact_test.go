package wal

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"testing"
)

func writeOnlySegment(t *testing.T, dir string, b []byte) string {
	t.Helper()
	path := filepath.Join(dir, "0000000000000000-0000000000000000.wal")
	if err := os.WriteFile(path, b, 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestReadIntactAgreesWithReadWhole(t *testing.T) {
	dir := t.TempDir()
	compare := func(b []byte) bool {
		writeOnlySegment(t, dir, b)
		got, ok := readIntact(t.Context(), dir)
		want, err := readWhole(t.Context(), dir, true)
		if err != nil || ok && !reflect.DeepEqual(got, want) {
			t.Fatalf("got %+v, want %+v (%v)", got, want, err)
		}
		return ok
	}
	for _, seed := range seeds(t) {
		seed = slices.Concat(seed, make([]byte, 64))
		if !compare(seed) {
			t.Fatal("an intact WAL was rejected")
		}
		for at := 0; at < len(seed); at += len(seed)/100 + 1 {
			damaged := bytes.Clone(seed)
			damaged[at] ^= 4
			compare(damaged)
			compare(seed[:at])
		}
	}
}

func TestWindowReadsFramesAcrossItsEnd(t *testing.T) {
	seed := slices.Concat(seeds(t)[0], make([]byte, 64))
	file, err := os.Open(writeOnlySegment(t, t.TempDir(), seed))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	for size := 1; size <= 32; size++ {
		w := window{file: file, buf: make([]byte, 0, size)}
		for off := int64(0); ; {
			got, err := w.frameAt(off)
			want, wantErr := ParseFrame(seed, off)
			if !errors.Is(err, wantErr) || err == nil && !reflect.DeepEqual(got, want) {
				t.Fatalf("window of %d at %d: got %+v (%v), want %+v (%v)", size, off, got, err, want, wantErr)
			}
			if err != nil {
				break
			}
			off = got.End
		}
	}
}

func TestReadIntactRejectsMissingSegment(t *testing.T) {
	dir := t.TempDir()
	writeOnlySegment(t, dir, slices.Concat(seeds(t)[0], make([]byte, 64)))
	if err := os.WriteFile(filepath.Join(dir, "0000000000000002-0000000000000009.wal"), make([]byte, 64), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, ok := readIntact(t.Context(), dir); ok {
		t.Error("a WAL with the segments 0 and 2 is intact")
	}
}
