package transport

import (
	"context"
	"crypto/sha256"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/wait"
)

// busyWait is how long a receiver waits for an earlier receiver of the same path, which may not
// have noticed yet that its coordinator is gone.
const busyWait = 5 * time.Second

// inspect hashes the destination if it exists. Otherwise it locks and hashes PATH.part, if any.
func (r *receiver) inspect(ctx context.Context) error {
	deadline := time.Now().Add(busyWait)
	for range wait.Every(ctx, 50*time.Millisecond) {
		if _, err := os.Lstat(r.path); err == nil {
			r.exists, r.complete = true, true
			return r.scan(ctx, r.path)
		} else if !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		f, err := openPart(r.part())
		switch {
		case errors.Is(err, fs.ErrNotExist):
			return nil
		case err == nil:
			r.exists, r.root = true, f
			return r.scan(ctx, r.part())
		case !errors.Is(err, syscall.EWOULDBLOCK):
			return err
		case time.Now().After(deadline):
			return &Failure{Code: CodeBusy, Hint: i18n.Textf("wait for the other transfer to finish"), Err: i18n.Errorf("another transfer is writing to %s", r.part())}
		}
	}
	return ctx.Err()
}

// openPart opens and locks an existing PATH.part. EWOULDBLOCK means that another receiver holds
// the lock, or has just renamed the file.
func openPart(path string) (*os.File, error) {
	st, err := os.Lstat(path)
	if err != nil {
		return nil, err
	}
	flags := os.O_RDWR
	if st.IsDir() {
		flags = os.O_RDONLY
	} else if !st.Mode().IsRegular() {
		return nil, i18n.Errorf("%s is not a regular file or directory: move it aside", path)
	}
	f, err := os.OpenFile(path, flags|syscall.O_NOFOLLOW, 0)
	if err != nil {
		return nil, err
	}
	if err := lockPart(f); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// lockPart locks an open PATH.part and checks that its name still refers to the same file.
func lockPart(f *os.File) error {
	if err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
		return i18n.Errorf("lock %s: %w", f.Name(), err)
	}
	mine, err := f.Stat()
	if err != nil {
		return err
	}
	named, err := os.Lstat(f.Name())
	if errors.Is(err, fs.ErrNotExist) || (err == nil && !os.SameFile(mine, named)) {
		return syscall.EWOULDBLOCK
	}
	return err
}

// create creates and locks a new PATH.part.
func (r *receiver) create() error {
	if err := durable.MakeDir(filepath.Dir(r.path)); err != nil {
		return err
	}
	if r.dir {
		if err := os.Mkdir(r.part(), 0o700); err != nil {
			return err
		}
		f, err := openPart(r.part())
		r.root = f
		return err
	}
	f, err := os.OpenFile(r.part(), os.O_RDWR|os.O_CREATE|os.O_EXCL|syscall.O_NOFOLLOW, 0o600)
	if err != nil {
		return err
	}
	r.root = f
	return lockPart(f)
}

// open opens one file of the transfer for writing.
func (r *receiver) open(name string) (*os.File, error) {
	if !r.dir {
		return r.root, nil
	}
	return os.OpenFile(filepath.Join(r.part(), name), os.O_RDWR|os.O_CREATE|syscall.O_NOFOLLOW, 0o600)
}

// scan hashes the file at path, or the files in it.
func (r *receiver) scan(ctx context.Context, path string) error {
	files, dir, err := listSourceFiles(path)
	if err != nil {
		return err
	}
	r.dir = dir
	for _, s := range files {
		f, err := os.Open(s.path)
		if err != nil {
			return err
		}
		p := &prefix{size: s.size, sum: sha256.New()}
		err = hashPrefix(ctx, p.sum, f, p.size, r.w.alive)
		if err = errors.Join(err, f.Close()); err != nil {
			return i18n.Errorf("%s: %w", s.path, err)
		}
		r.have[s.name] = p
	}
	return nil
}

// finish renames PATH.part to its final name.
func (r *receiver) finish() error {
	extra := r.extra()
	if r.complete {
		if len(extra) > 0 {
			return r.existsError(i18n.Textf("it contains the extra file %q", extra[0]))
		}
		return nil
	}
	if r.dir {
		// Remove files from an earlier attempt that the source no longer has.
		for _, name := range extra {
			if err := os.Remove(filepath.Join(r.part(), name)); err != nil {
				return err
			}
		}
		if err := durable.SyncDir(r.part()); err != nil {
			return err
		}
	}
	if _, err := os.Lstat(r.path); !errors.Is(err, fs.ErrNotExist) {
		if err == nil {
			r.complete = true
			err = r.existsError(i18n.Textf("it was created during the transfer"))
		}
		return err
	}
	if err := os.Rename(r.part(), r.path); err != nil {
		return err
	}
	return durable.SyncDir(filepath.Dir(r.path))
}

// extra returns the names of the files that exist here but were not sent.
func (r *receiver) extra() []string {
	unsent := maps.Clone(r.have)
	for _, f := range r.got {
		delete(unsent, f.Name)
	}
	return slices.Collect(maps.Keys(unsent))
}
