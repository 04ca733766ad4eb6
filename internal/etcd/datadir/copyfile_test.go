package datadir

import (
	"bytes"
	"context"
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"
)

// TestCopyRest checks the fallback for file systems without an in-kernel copy.
func TestCopyRest(t *testing.T) {
	const done = 1000
	want := make([]byte, 2<<20+5000)
	_, _ = rand.NewChaCha8([32]byte{}).Read(want)
	open := func(b []byte) *os.File {
		f, err := os.Create(filepath.Join(t.TempDir(), "db"))
		if err == nil {
			_, err = f.Write(b)
		}
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { f.Close() })
		return f
	}
	src, dst, copied := open(want), open(want[:done]), done
	err := copyRest(t.Context(), src, dst, done, func(n int) { copied += n })
	if got, _ := os.ReadFile(dst.Name()); err != nil || !bytes.Equal(got, want) || copied != len(want) {
		t.Errorf("got %d bytes, %d reported, %v; want an exact copy of %d", len(got), copied, err, len(want))
	}
	ctx, cancel := context.WithCancel(t.Context())
	if err := copyRest(ctx, src, dst, 0, func(int) { cancel() }); !errors.Is(err, context.Canceled) {
		t.Errorf("canceled during the copy: got %v, want context.Canceled", err)
	}
}
