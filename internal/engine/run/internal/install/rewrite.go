package install

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/salvor-project/salvor/internal/base/durable"
)

// Rewrite replaces the content of a file, and preserves its mode and owner. It first copies
// the old file to the path keep, unless an earlier attempt has done so.
func Rewrite(path string, data []byte, keep string) error {
	info, err := os.Stat(path)
	if err != nil {
		return err
	}
	if _, err = os.Lstat(keep); errors.Is(err, fs.ErrNotExist) {
		if err = durable.MakeDir(filepath.Dir(keep)); err == nil {
			err = copyOver(path, keep, info)
		}
	}
	if err != nil {
		return err
	}
	uid, gid := ownerOf(info)
	return writeFile(path, data, info.Mode().Perm(), uid, gid)
}

// Revert undoes Rewrite with the copy old, and first copies the current file to the path keep.
// If the file was deleted since, it is created again with its old mode and owner.
func Revert(path, old, keep string) error {
	data, err := os.ReadFile(old)
	if err != nil {
		return err
	}
	if _, err := os.Lstat(path); !errors.Is(err, fs.ErrNotExist) {
		return Rewrite(path, data, keep)
	}
	info, err := os.Stat(old)
	if err != nil {
		return err
	}
	if err := durable.MakeDir(filepath.Dir(path)); err != nil {
		return err
	}
	return copyOver(old, path, info)
}
