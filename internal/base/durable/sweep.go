package durable

import (
	"context"
	"crypto/rand"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/salvor-project/salvor/internal/base/wait"
)

// linkPrefix begins the name of a symlink in os.TempDir that points to a temporary directory.
const linkPrefix = ".salvor-temp-"

// linkForSweep lets Sweep find a temporary directory, wherever it is. Without the link, only a sweep of its
// parent does.
func linkForSweep(path string) (unlink func()) {
	link := filepath.Join(os.TempDir(), linkPrefix+rand.Text())
	if abs, err := filepath.Abs(path); err != nil || os.Symlink(abs, link) != nil {
		return func() {}
	}
	return func() { _ = os.Remove(link) } // otherwise Sweep does
}

// Sweep removes the temporary directories that this user's killed processes have left anywhere on this
// machine, provided that they had the same os.TempDir. It blocks if one is on a file system that hangs.
func Sweep() {
	for _, link := range pathsIn(os.TempDir(), linkPrefix) {
		path, err := os.Readlink(link)
		if err != nil || !isOwn(link) {
			continue
		}
		if removeAbandoned(path); !isTempDir(path) {
			_ = os.Remove(link) // the next sweep retries
		}
	}
}

// SweepIn removes the temporary directories that killed processes have left in dir.
func SweepIn(dir string) {
	for _, path := range pathsIn(dir, "") {
		removeAbandoned(path)
	}
}

// sweepNumbered is like SweepIn for the names that os.MkdirTemp makes from a prefix.
func sweepNumbered(dir, prefix string) {
	for _, path := range pathsIn(dir, prefix) {
		if strings.Trim(filepath.Base(path)[len(prefix):], "0123456789") == "" {
			removeAbandoned(path)
			_ = syscall.Rmdir(path) // only succeeds if empty: its process was killed before creating the lock
		}
	}
}

// AwaitSwept removes the temporary directory that a killed process has left at path, so that the name can be
// used again. If a sweep or its owner has it locked, it waits for that.
func AwaitSwept(ctx context.Context, path string) error {
	for range wait.Every(ctx, 20*time.Millisecond) {
		if locked := removeAbandoned(path); !locked {
			break
		}
	}
	return ctx.Err()
}

// removeAbandoned removes path if it is a temporary directory of this user that no process has locked.
func removeAbandoned(path string) (locked bool) {
	if info, err := os.Lstat(path); err != nil || !info.IsDir() || !isOwn(path) {
		return false
	}
	lock, err := os.OpenFile(filepath.Join(path, lockName), os.O_RDWR|syscall.O_NOFOLLOW, 0)
	if err != nil {
		return false
	}
	defer lock.Close()
	err = syscall.Flock(int(lock.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
	// Between the open and the lock, the directory may have been kept, or replaced by a new one.
	if err == nil && isStillLinked(lock) {
		_ = removeTempDir(path) // the next sweep retries
	}
	return errors.Is(err, syscall.EWOULDBLOCK)
}

// isStillLinked reports whether the name of an open file still refers to it.
func isStillLinked(f *os.File) bool {
	opened, err := f.Stat()
	named, namedErr := os.Lstat(f.Name())
	return err == nil && namedErr == nil && os.SameFile(opened, named)
}

// isOwn reports whether this user owns a file or symlink. Other users can write to os.TempDir too.
func isOwn(path string) bool {
	var st syscall.Stat_t
	return syscall.Lstat(path, &st) == nil && int(st.Uid) == os.Geteuid()
}

// pathsIn lists the entries of dir whose names begin with prefix.
func pathsIn(dir, prefix string) (paths []string) {
	entries, _ := os.ReadDir(dir) // it may not exist
	for _, e := range entries {
		if strings.HasPrefix(e.Name(), prefix) {
			paths = append(paths, filepath.Join(dir, e.Name()))
		}
	}
	return paths
}
