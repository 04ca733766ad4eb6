package wal

import (
	"os"
	"path/filepath"
	"testing"

	etcdwal "go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/zap"
)

// TestRecordEndingInZeros checks that the preallocated space is not loaded, and that a record whose
// end looks like that space is still read.
func TestRecordEndingInZeros(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "wal")
	w, err := etcdwal.Create(zap.NewNop(), dir, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer w.Close()
	entry := &raftpb.Entry{Term: new(uint64(1)), Index: new(uint64(1)), Data: make([]byte, 1<<20)}
	if err := w.Save(&raftpb.HardState{}, []*raftpb.Entry{entry}); err != nil {
		t.Fatal(err)
	}
	l, err := Read(t.Context(), dir, false)
	if err != nil {
		t.Fatal(err)
	}
	s := l.Segments[0]
	if len(l.Damage) > 0 || s.Entries != 1 || s.Size != etcdwal.SegmentSizeBytes {
		t.Errorf("got %+v with damage %v, want a whole segment with one entry", s, l.Damage)
	}
	var buf []byte
	if _, _, err := readInto(filepath.Join(dir, s.Name), &buf); err != nil || cap(buf) >= len(entry.Data) {
		t.Errorf("allocated %d bytes, %v; want less than the entry's zeros", cap(buf), err)
	}
}

// TestPeekClusterID checks that a flipped bit never yields another ID.
func TestPeekClusterID(t *testing.T) {
	for _, b := range seeds(t) {
		dir := t.TempDir()
		l, _ := entriesOf(t, dir, b)
		want, _, err := l.IDs()
		if got, ok := PeekClusterID(dir); err != nil || !ok || got != want {
			t.Fatalf("got %v, %v; want %v, %v", got, ok, want, err)
		}
		for i := range 64 {
			b[i] ^= 1
			if err := os.WriteFile(filepath.Join(dir, l.Segments[0].Name), b, 0o600); err != nil {
				t.Fatal(err)
			}
			b[i] ^= 1
			if got, ok := PeekClusterID(dir); ok && got != want {
				t.Errorf("byte %d flipped: got %v, want %v or none", i, got, want)
			}
		}
	}
}
