package bolt

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"go.etcd.io/bbolt"
)

// TestTreeWriter writes trees of many shapes, and has bbolt read, check and modify them.
func TestTreeWriter(t *testing.T) {
	for _, pageSize := range []int{4096, 16384} {
		for _, n := range []int{0, 1, 2, 3, 200, 20000} {
			for _, size := range []int{0, 30, 2300, 9000} {
				if n*size < 20<<20 {
					t.Run(fmt.Sprintf("%d records of %d in pages of %d", n, size, pageSize), func(t *testing.T) { oneTree(t, pageSize, n, size) })
				}
			}
		}
	}
}

func oneTree(t *testing.T, pageSize, n, size int) {
	path := filepath.Join(t.TempDir(), "db")
	f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	w := NewWriter(context.Background(), f, pageSize, nil)
	tree := w.NewTree("key")
	random, sum := rand.New(rand.NewPCG(1, uint64(n))), 0
	noise := rand.NewChaCha8([32]byte{})
	key := func(i int) []byte { return binary.BigEndian.AppendUint64(nil, uint64(i)) }
	for i := range n {
		value := make([]byte, random.IntN(size+1))
		_, _ = noise.Read(value)
		sum += len(value)
		if err := tree.Add(key(i), value); err != nil {
			t.Fatal(err)
		}
	}
	err = tree.Finish()
	if err == nil {
		err = w.Commit(1)
	}
	if err != nil {
		t.Fatal(err)
	}
	checkAt(t, path)
	db, err := bbolt.Open(path, 0o600, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	count, total := 0, 0
	look := func(tx *bbolt.Tx) error {
		for err := range tx.Check() {
			t.Error(err)
		}
		count, total = 0, 0
		return tx.Bucket([]byte("key")).ForEach(func(k, v []byte) error {
			count, total = count+1, total+len(v)
			return nil
		})
	}
	if err := db.View(look); err != nil || count != n || total != sum {
		t.Fatalf("%d records of %d bytes, want %d of %d: %v", count, total, n, sum, err)
	}
	err = db.Update(func(tx *bbolt.Tx) error {
		b := tx.Bucket([]byte("key"))
		for i := 0; i < n; i += 3 {
			if err := b.Delete(key(i)); err != nil {
				return err
			}
		}
		return b.Put(key(n), []byte("more"))
	})
	if err == nil {
		err = db.View(look)
	}
	if want := n - (n+2)/3 + 1; err != nil || count != want {
		t.Errorf("after a change %d records, want %d: %v", count, want, err)
	}
}

// checkAt checks that reading single elements gives the same bytes as a walk with the read window.
func checkAt(t *testing.T, path string) {
	t.Helper()
	p, err := Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer p.Close()
	buckets, err := p.Buckets(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	single := p.Clone()
	p.ReadAhead = true
	err = p.Each(t.Context(), buckets["key"], func(at Location, key, value []byte) error {
		k, v, err := single.At(buckets["key"], at)
		if !bytes.Equal(k, key) || !bytes.Equal(v, value) {
			t.Fatalf("at %v: got key %x with %d bytes, %v; want %x with %d", at, k, len(v), err, key, len(value))
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}
