package durable

import (
	"errors"
	"os"
	"path/filepath"
)

// Rename durably renames a file or directory. It fails if to exists, unless to is an empty directory.
func Rename(from, to string) error {
	if err := rename(from, to); err != nil {
		return err
	}
	return errors.Join(SyncDir(filepath.Dir(from)), SyncDir(filepath.Dir(to)))
}

// EmptyDir reports whether path is an empty directory.
func EmptyDir(path string) bool {
	info, err := os.Lstat(path)
	if err != nil || !info.IsDir() {
		return false
	}
	entries, err := os.ReadDir(path)
	return err == nil && len(entries) == 0
}
