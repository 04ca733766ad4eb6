// Package durable writes files and directories so that a power failure leaves either the old state or
// the new one. It writes a temporary file in the same directory, fsyncs it, renames it, and fsyncs
// the directory. It also owns the temporary directories, which hold decrypted data, and removes them
// after a kill.
package durable

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// WriteFile atomically replaces the file at path with data. The directory must exist.
func WriteFile(path string, data []byte, mode fs.FileMode) error {
	return write(path, data, mode, os.Rename)
}

// NewFile is like WriteFile, but fails with fs.ErrExist if path exists and leaves that file
// unchanged.
func NewFile(path string, data []byte, mode fs.FileMode) error {
	return write(path, data, mode, func(from, to string) error {
		if err := os.Link(from, to); errors.Is(err, fs.ErrExist) {
			return err
		} else if err != nil { // some file systems, such as exFAT, have no hard links
			return rename(from, to)
		}
		return os.Remove(from)
	})
}

// write writes a temporary file next to path, and calls place to move it there.
func write(path string, data []byte, mode fs.FileMode, place func(from, to string) error) error {
	dir := filepath.Dir(path)
	f, err := os.CreateTemp(dir, "."+filepath.Base(path)+".*")
	if err != nil {
		return i18n.Errorf("write %s: %w", path, err)
	}
	_, err = f.Write(data)
	err = errors.Join(err, f.Chmod(mode), f.Sync(), f.Close())
	if err == nil {
		err = place(f.Name(), path)
	}
	if err != nil {
		return errors.Join(i18n.Errorf("write %s: %w", path, err), os.Remove(f.Name()))
	}
	return SyncDir(dir)
}

// MakeDir creates a directory and its parents with mode 0700. Existing directories are not changed.
func MakeDir(dir string) error {
	st, err := os.Stat(dir)
	switch {
	case err == nil && st.IsDir():
		return nil
	case err == nil:
		return i18n.Errorf("create directory %s: a file with that name exists", dir)
	case !errors.Is(err, fs.ErrNotExist):
		return i18n.Errorf("create directory: %w", err)
	}
	parent := filepath.Dir(dir)
	if parent != dir {
		if err := MakeDir(parent); err != nil {
			return err
		}
	}
	if err := os.Mkdir(dir, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return i18n.Errorf("create directory: %w", err)
	}
	return SyncDir(parent)
}

// SyncDir fsyncs a directory, which makes the renames and new files in it durable.
func SyncDir(dir string) error {
	d, err := os.Open(dir)
	if err != nil {
		return i18n.Errorf("sync directory: %w", err)
	}
	if err := errors.Join(d.Sync(), d.Close()); err != nil {
		return i18n.Errorf("sync directory %s: %w", dir, err)
	}
	return nil
}
