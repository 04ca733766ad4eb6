package durable

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/platform"
)

// lockName is the lock file that marks a directory as temporary. Its owner holds a flock on it.
const lockName = ".salvor-scratch"

// MakeTempDir creates a private directory whose name begins with prefix in dir, or in os.TempDir if dir
// is empty. Call done to remove it. If the process is killed first, Sweep removes it, and so does the
// next call with the same dir and prefix.
func MakeTempDir(dir, prefix string) (path string, done func() error, err error) {
	dir = cmp.Or(dir, os.TempDir())
	sweepNumbered(dir, prefix)
	for range 5 { // another process's sweep may remove the directory before it is locked
		if path, err = os.MkdirTemp(dir, prefix); err != nil {
			break
		}
		if done, err = own(path); !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, syscall.EWOULDBLOCK) {
			break
		}
	}
	if err != nil {
		return "", nil, i18n.Errorf("create temporary directory: %w", err)
	}
	return path, done, nil
}

// MakeTempDirAt is like MakeTempDir for a directory with a given path, which must not exist.
func MakeTempDirAt(path string) (done func() error, err error) {
	if err := MakeDir(filepath.Dir(path)); err != nil {
		return nil, err
	}
	if err = os.Mkdir(path, 0o700); err == nil {
		done, err = own(path)
	}
	if err != nil {
		return nil, i18n.Errorf("create temporary directory: %w", err)
	}
	return done, nil
}

// KeepTempDir makes a temporary directory an ordinary one, which neither its done function nor a sweep removes.
func KeepTempDir(path string) error {
	if err := os.Remove(filepath.Join(path, lockName)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return SyncDir(path)
}

// own marks a new, empty directory as temporary, and locks it.
func own(path string) (done func() error, err error) {
	lock, err := os.OpenFile(filepath.Join(path, lockName), os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return nil, errors.Join(err, os.RemoveAll(path))
	}
	if err = syscall.Flock(int(lock.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err == nil {
		_, err = os.Lstat(lock.Name()) // a sweep may have had the lock first
	}
	if err != nil {
		return nil, errors.Join(err, lock.Close(), os.RemoveAll(path))
	}
	unlink := linkForSweep(path)
	return func() (err error) {
		if isTempDir(path) {
			err = removeTempDir(path)
		}
		if err == nil {
			unlink()
		}
		return errors.Join(err, lock.Close())
	}, nil
}

func isTempDir(path string) bool {
	_, err := os.Lstat(filepath.Join(path, lockName))
	return !errors.Is(err, fs.ErrNotExist)
}

// removeTempDir deletes a directory, with its lock file last. If it is interrupted, or a child process is
// still writing, the lock file then marks the remainder for the next sweep.
func removeTempDir(path string) error {
	entries, err := os.ReadDir(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	for _, e := range entries {
		if e.Name() == lockName {
			continue
		}
		if err := os.RemoveAll(filepath.Join(path, e.Name())); err != nil {
			return err
		}
	}
	return os.RemoveAll(path)
}

// diskTempDir is used for large temporary files if the default temporary directory is in memory
// (file-hierarchy(7)).
const diskTempDir = "/var/tmp"

// LargeTempDir returns the directory for temporary files that may be as large as a db. That is dir if
// it is set. Otherwise it is the system's temporary directory, or /var/tmp if TMPDIR is unset and
// only /var/tmp is on disk.
func LargeTempDir(dir string) string {
	if dir != "" {
		return dir
	}
	dir = os.TempDir()
	if os.Getenv("TMPDIR") == "" && platform.InMemory(dir) && !platform.InMemory(diskTempDir) {
		return diskTempDir
	}
	return dir
}
