package datadir

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"go.etcd.io/etcd/server/v3/storage/schema"

	"github.com/salvor-project/salvor/internal/etcd/datadir/internal/bolt"
)

// TestLiveLeavesInOrder checks that the live records arrive complete and in revision order despite
// prefetching, and that stopping at any point returns the cause.
func TestLiveLeavesInOrder(t *testing.T) {
	_, s := indexedDB(t)
	want := liveOneByOne(t, s)
	if len(s.leaves) < 5*liveBatch || len(want) < 10_000 || len(want) != int(s.keys) {
		t.Fatalf("%d leaves, %d live, %d keys: the test proves nothing", len(s.leaves), len(want), s.keys)
	}
	enough := errors.New("enough")
	for _, stop := range []int{1, 2_000, len(want), len(want) + 1} {
		var got [][]byte
		err := s.eachLive(t.Context(), func(_ bolt.Location, key, value []byte) error {
			if got = append(got, slices.Concat(key, value)); len(got) == stop {
				return enough
			}
			return nil
		})
		if errors.Is(err, enough) != (stop <= len(want)) || !slices.EqualFunc(got, want[:min(stop, len(want))], bytes.Equal) {
			t.Errorf("stopped at %d: %d records, %v", stop, len(got), err)
		}
	}
	ctx, cancel := context.WithCancel(t.Context())
	n := 0
	err := s.eachLive(ctx, func(bolt.Location, []byte, []byte) error {
		if n++; n == 3_000 {
			cancel()
		}
		return nil
	})
	if !errors.Is(err, context.Canceled) || n > 3_000+1_000 {
		t.Errorf("after the cancellation: got %d records, %v; want a prompt context.Canceled", n, err)
	}
}

// TestLiveLeavesOfADamagedFile checks that the records before an overwritten page are delivered,
// followed by an error with its offset.
func TestLiveLeavesOfADamagedFile(t *testing.T) {
	path, s := indexedDB(t)
	bad := s.leaves[3*liveBatch+7].page
	before := 0
	for _, at := range liveLocations(t, s) {
		if at.Page == uint64(bad) {
			break
		}
		before++
	}
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err == nil {
		_, err = f.WriteAt(make([]byte, 16), int64(bad)*4096)
		err = errors.Join(err, f.Close())
	}
	if err != nil {
		t.Fatal(err)
	}
	n := 0
	err = s.eachLive(t.Context(), func(bolt.Location, []byte, []byte) error { n++; return nil })
	var d *bolt.Defect
	if !errors.As(err, &d) || d.Offset != int64(bad)*4096 || n != before {
		t.Errorf("%d records, %v; want %d and the damage at byte %d", n, err, before, int64(bad)*4096)
	}
}

// indexedDB writes a db with 150,000 keys and builds its live index.
func indexedDB(t *testing.T) (path string, s *liveIndex) {
	t.Helper()
	path = filepath.Join(t.TempDir(), "db")
	writeLargeDB(t, path, 300_000, 150_000, false)
	p, err := bolt.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(p.Close)
	p.ReadAhead = true
	if s, err = buildLiveIndex(t.Context(), p, 0, false, ""); err != nil {
		t.Fatal(err)
	}
	return path, s
}

func liveLocations(t *testing.T, s *liveIndex) []bolt.Location {
	t.Helper()
	var all []bolt.Location
	if err := s.eachLive(t.Context(), func(at bolt.Location, _, _ []byte) error { all = append(all, at); return nil }); err != nil {
		t.Fatal(err)
	}
	return all
}

// liveOneByOne reads the live records with a plain tree walk.
func liveOneByOne(t *testing.T, s *liveIndex) [][]byte {
	t.Helper()
	var all [][]byte
	ordinal := 0
	err := s.file.Each(t.Context(), s.buckets[string(schema.Key.Name())], func(_ bolt.Location, key, value []byte) error {
		if s.live.has(ordinal) {
			all = append(all, slices.Concat(key, value))
		}
		ordinal++
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return all
}

// TestLiveLeavesOfLargeValues checks that a batch's memory is bounded however large the values are.
func TestLiveLeavesOfLargeValues(t *testing.T) {
	path := filepath.Join(t.TempDir(), "db")
	f, err := os.Create(path)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	const n, size = 60, 700_000
	w := bolt.NewWriter(t.Context(), f, 4096, nil)
	tree := w.NewTree("key")
	for rev := int64(2); rev < n+2; rev++ {
		rec := record{key: fmt.Appendf(nil, "k%d", rev), value: make([]byte, size), create: rev, mod: rev, version: 1}
		if err := tree.Add(revision{main: rev}.bytes(), rec.appendTo(nil)); err != nil {
			t.Fatal(err)
		}
	}
	err = tree.Finish()
	if err == nil {
		err = finishDB(w, map[string]smallBucket{}, 1)
	}
	if err != nil {
		t.Fatal(err)
	}
	p, err := bolt.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer p.Close()
	s, err := buildLiveIndex(t.Context(), p, 0, false, "")
	if err != nil {
		t.Fatal(err)
	}
	r := &liveLeaves{index: s, keys: s.buckets[string(schema.Key.Name())]}
	r.file = p.Clone()
	b, seen := &leafBatch{}, 0
	for last := false; !last; {
		if last, err = r.fill(b); err != nil {
			t.Fatal(err)
		}
		held := 0
		for i := range b.bufs {
			held += cap(b.bufs[i])
		}
		if held > liveBytes+2*size+liveBatch*maxReusedBuffer || len(b.leaves) == 0 {
			t.Fatalf("got %d bytes of buffers for %d leaves, want a bounded, non-empty batch", held, len(b.leaves))
		}
		for _, l := range b.leaves {
			seen += l.records
		}
	}
	if seen != n || len(s.leaves) < n/2 {
		t.Errorf("got %d records, want %d (in %d leaves)", seen, n, len(s.leaves))
	}
}
