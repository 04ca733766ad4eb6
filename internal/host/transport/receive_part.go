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

	"github.com/salvor-project/salvor/internal/base/checksum"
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
			r.exists, r.destinationExists = true, true
			return r.hashExisting(ctx, r.path)
		} else if !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		f, err := openPart(r.partPath())
		switch {
		case errors.Is(err, fs.ErrNotExist):
			return nil
		case err == nil:
			r.exists, r.partFile = true, f
			return r.hashExisting(ctx, r.partPath())
		case !errors.Is(err, syscall.EWOULDBLOCK):
			return err
		case time.Now().After(deadline):
			return &Failure{Code: CodeBusy, Hint: i18n.Textf("wait for the other transfer to finish"), Err: i18n.Errorf("another transfer is writing to %s", r.partPath())}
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
	opened, err := f.Stat()
	if err != nil {
		return err
	}
	named, err := os.Lstat(f.Name())
	if errors.Is(err, fs.ErrNotExist) || (err == nil && !os.SameFile(opened, named)) {
		return syscall.EWOULDBLOCK
	}
	return err
}

// createPart creates and locks a new PATH.part.
func (r *receiver) createPart() error {
	if err := durable.MakeDir(filepath.Dir(r.path)); err != nil {
		return err
	}
	if r.isDir {
		if err := os.Mkdir(r.partPath(), 0o700); err != nil {
			return err
		}
		f, err := openPart(r.partPath())
		r.partFile = f
		return err
	}
	f, err := os.OpenFile(r.partPath(), os.O_RDWR|os.O_CREATE|os.O_EXCL|syscall.O_NOFOLLOW, 0o600)
	if err != nil {
		return err
	}
	r.partFile = f
	return lockPart(f)
}

// open opens one file of the transfer for writing. A single file is PATH.part itself.
func (r *receiver) open(name string) (*os.File, error) {
	if !r.isDir {
		return r.partFile, nil
	}
	return os.OpenFile(filepath.Join(r.partPath(), name), os.O_RDWR|os.O_CREATE|syscall.O_NOFOLLOW, 0o600)
}

// hashExisting records the size and hash of the file at path, or of each file in that directory.
func (r *receiver) hashExisting(ctx context.Context, path string) error {
	files, dir, err := listSourceFiles(path)
	if err != nil {
		return err
	}
	r.isDir = dir
	for _, s := range files {
		f, err := os.Open(s.path)
		if err != nil {
			return err
		}
		p := &prefix{size: s.size, sum: sha256.New()}
		err = hashPrefix(ctx, p.sum, f, p.size, r.out.writeKeepalive)
		if err = errors.Join(err, f.Close()); err != nil {
			return i18n.Errorf("%s: %w", s.path, err)
		}
		r.existing[s.name] = p
	}
	return nil
}

// finish renames PATH.part to its final name. If PATH already existed, it only checks for extra files.
func (r *receiver) finish() error {
	extra := r.unsentNames()
	if r.destinationExists {
		if len(extra) > 0 {
			return r.existsError(i18n.Textf("it contains the extra file %q", extra[0]))
		}
		return nil
	}
	if r.isDir {
		// Remove files from an earlier attempt that the source no longer has.
		for _, name := range extra {
			if err := os.Remove(filepath.Join(r.partPath(), name)); err != nil {
				return err
			}
		}
		if err := durable.SyncDir(r.partPath()); err != nil {
			return err
		}
	}
	if _, err := os.Lstat(r.path); !errors.Is(err, fs.ErrNotExist) {
		if err == nil {
			r.destinationExists = true
			err = r.existsError(i18n.Textf("it was created during the transfer"))
		}
		return err
	}
	if err := os.Rename(r.partPath(), r.path); err != nil {
		return err
	}
	if r.snapshot != nil {
		checksum.Save(r.path, *r.snapshot)
	}
	return durable.SyncDir(filepath.Dir(r.path))
}

// unsentNames returns the names of the files that exist here but were not sent.
func (r *receiver) unsentNames() []string {
	unsent := maps.Clone(r.existing)
	for _, f := range r.received {
		delete(unsent, f.Name)
	}
	return slices.Collect(maps.Keys(unsent))
}
