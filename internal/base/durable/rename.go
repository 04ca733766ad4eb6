package durable

import (
	"errors"
	"os"
	"path/filepath"
)

// Rename gives a file or a folder another path, durably. It replaces nothing but an empty
// folder.
func Rename(from, to string) error {
	if err := rename(from, to); err != nil {
		return err
	}
	return errors.Join(SyncDir(filepath.Dir(from)), SyncDir(filepath.Dir(to)))
}

// EmptyDir tells whether a path is a folder with nothing in it.
func EmptyDir(path string) bool {
	info, err := os.Lstat(path)
	if err != nil || !info.IsDir() {
		return false
	}
	entries, err := os.ReadDir(path)
	return err == nil && len(entries) == 0
}
