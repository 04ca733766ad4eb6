package opener

import (
	"context"
	"errors"
	"io"
	"path/filepath"

	"github.com/salvor-project/salvor/internal/etcd/datadir"
)

// CopyLockedDB makes the input use a copy of its db, if etcd has locked that. A member that was restarted without a
// quorum holds the lock and answers no request, but it writes nothing either.
func (in *Input) CopyLockedDB(ctx context.Context) error {
	if _, err := datadir.ReadMetadata(ctx, in.DB); !errors.Is(err, datadir.ErrInUse) {
		return nil // reading the db reports any other error
	}
	dir, err := in.scratch.newDir()
	if err != nil {
		return err
	}
	path := filepath.Join(dir, "db")
	err = datadir.ReadIdle(in.DB, func(r io.Reader, size int64) error { return errors.Join(in.scratch.save(r, size, path)) })
	if err == nil {
		in.DB = path
	}
	return err
}
