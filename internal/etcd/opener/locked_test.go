package opener

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"

	"go.etcd.io/bbolt"

	"github.com/salvor-project/salvor/internal/etcd/datadir"
)

func TestALockedDBIsReadOnlyWhileItIsIdle(t *testing.T) {
	path := filepath.Join(t.TempDir(), "db")
	must(t, os.WriteFile(path, []byte(dbAt(t, 100)), 0o600))
	holder, err := bbolt.Open(path, 0o600, nil)
	must(t, err)
	defer holder.Close()
	in, err := Open(t.Context(), path, Options{Scratch: t.TempDir(), ForRecovery: true})
	must(t, err)
	defer in.Close()
	must(t, in.CopyLockedDB(t.Context()))
	if db, err := datadir.ReadMetadata(t.Context(), in.DB); err != nil || db.Revision != 100 {
		t.Errorf("got revision %d and error %v, want 100", db.Revision, err)
	}
	commit := func(io.Reader, int64) error { return holder.Update(func(*bbolt.Tx) error { return nil }) }
	if err := datadir.ReadIdle(path, commit); !errors.Is(err, datadir.ErrConcurrentWrite) {
		t.Errorf("got %v after a commit, want ErrConcurrentWrite", err)
	}
}
