// Package durable writes files and folders so that a power cut leaves either
// the old state or the new one: beside the place, fsynced, renamed, and the
// folder fsynced too. Standard library only.
package durable

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// WriteFile replaces path with data, whole or not at all. The folder must
// exist.
func WriteFile(path string, data []byte, mode fs.FileMode) error {
	return write(path, data, mode, os.Rename)
}

// NewFile is WriteFile for a name that nobody has: the error is fs.ErrExist where
// somebody does, and what is there stays. It needs a file system with hard links.
func NewFile(path string, data []byte, mode fs.FileMode) error {
	return write(path, data, mode, func(from, to string) error {
		if err := os.Link(from, to); err != nil {
			return err
		}
		return os.Remove(from)
	})
}

// write makes a file beside path and puts it in its place.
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

// MakeDir makes a folder with mode 0700, and its parents. A folder that exists
// stays as it is.
func MakeDir(dir string) error {
	st, err := os.Stat(dir)
	switch {
	case err == nil && st.IsDir():
		return nil
	case err == nil:
		return i18n.Errorf("make folder %s: a file has that name", dir)
	case !errors.Is(err, fs.ErrNotExist):
		return i18n.Errorf("make folder: %w", err)
	}
	parent := filepath.Dir(dir)
	if parent != dir {
		if err := MakeDir(parent); err != nil {
			return err
		}
	}
	if err := os.Mkdir(dir, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return i18n.Errorf("make folder: %w", err)
	}
	return SyncDir(parent)
}

// SyncDir makes a folder's entries durable: renames and new files in it.
func SyncDir(dir string) error {
	d, err := os.Open(dir)
	if err != nil {
		return i18n.Errorf("make folder durable: %w", err)
	}
	if err := errors.Join(d.Sync(), d.Close()); err != nil {
		return i18n.Errorf("make folder %s durable: %w", dir, err)
	}
	return nil
}
