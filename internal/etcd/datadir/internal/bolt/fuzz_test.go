package bolt

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/salvor-project/salvor/test/corpus"
)

// FuzzFile walks the input as a db. The walk must end without a panic, and every element that it visits
// must be readable again at its location. A scan of the pages must also end without a panic.
func FuzzFile(f *testing.F) {
	for _, b := range seeds(f) {
		f.Add(b)
		f.Add(b[:len(b)/2])
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		path := filepath.Join(t.TempDir(), "db")
		if err := os.WriteFile(path, b, 0o600); err != nil {
			t.Fatal(err)
		}
		p, err := Open(path)
		if err != nil {
			if p, err = OpenBroken(path, err); err != nil {
				return
			}
		}
		defer p.Close()
		again := p.Clone()
		p.TrackPages()
		p.OnDefect = func(*Defect) {}
		free := p.ReadFreeList()
		all, err := p.Buckets(t.Context())
		for _, bucket := range all {
			err = errors.Join(err, p.Each(t.Context(), bucket, func(at Location, key, value []byte) error {
				if k, v, err := again.At(bucket, at); err != nil || !bytes.Equal(k, key) || !bytes.Equal(v, value) {
					t.Errorf("at %+v: got key %x, %v; want %x with the same value", at, k, err, key)
				}
				return nil
			}))
		}
		free.Verify(p, true)
		p.StopTracking()
		if err := errors.Join(err, p.EachPage(t.Context(), func(pg Page) { pg.ListsBucket([]byte("key")) })); err != nil {
			t.Fatalf("got %v, want every defect passed to OnDefect", err)
		}
	})
}

// seeds returns the dbs that etcd 3.4.23 and 3.6.16 left when they were killed.
func seeds(f testing.TB) [][]byte {
	f.Helper()
	return corpus.Read(f, "testdata/*.db.gz")
}
