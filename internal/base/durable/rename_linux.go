package durable

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// rename fails if to exists, unless it is an empty directory. Plain rename(2) handles that case, and
// RENAME_NOREPLACE atomically rejects every other existing target.
func rename(from, to string) error {
	if EmptyDir(to) {
		// Fails with ENOTEMPTY if the directory is no longer empty.
		return pathError(from, to, unix.Rename(from, to))
	}
	err := unix.Renameat2(unix.AT_FDCWD, from, unix.AT_FDCWD, to, unix.RENAME_NOREPLACE)
	if !errors.Is(err, unix.EINVAL) && !errors.Is(err, unix.ENOSYS) {
		return pathError(from, to, err)
	}
	// The file system does not support the flag, as with NFS.
	if _, err := os.Lstat(to); !errors.Is(err, os.ErrNotExist) {
		return pathError(from, to, unix.EEXIST)
	}
	return os.Rename(from, to)
}

func pathError(from, to string, err error) error {
	if err == nil {
		return nil
	}
	return &os.LinkError{Op: "rename", Old: from, New: to, Err: err}
}
