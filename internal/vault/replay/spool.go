package replay

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/salvor-project/salvor/internal/vault/target"
)

// spool is a target that keeps what it has read in a directory, so that a log segment is downloaded once
// for its locks and for its entries. The copies stay encrypted, and their signatures are checked on every read.
type spool struct {
	target.Target
	dir string
}

func (s spool) Get(ctx context.Context, key string, offset, length int64) (io.ReadCloser, error) {
	path := filepath.Join(s.dir, fmt.Sprintf("%x", sha256.Sum256(fmt.Appendf(nil, "%q %q %d %d", s.Name(), key, offset, length))))
	if f, err := os.Open(path); !errors.Is(err, fs.ErrNotExist) {
		return f, err
	}
	r, err := s.Target.Get(ctx, key, offset, length)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return nil, err
	}
	_, err = io.Copy(f, r)
	if err = errors.Join(err, f.Close()); err != nil {
		return nil, errors.Join(err, os.Remove(path))
	}
	return os.Open(path)
}
