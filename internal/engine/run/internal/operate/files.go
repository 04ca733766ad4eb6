package operate

import (
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"github.com/salvor-project/salvor/internal/base/durable"
)

func keptName(path, of string) string { return path + ".salvor-" + filepath.Base(of) }

// change gives a file another text, if that differs, and keeps the old one
// beside it under the case's name.
func change(path, of string, to func(string) string) (bool, error) {
	path, err := filepath.EvalSymlinks(path)
	if err != nil {
		return false, err
	}
	b, err := os.ReadFile(path)
	if err != nil {
		return false, err
	}
	next := to(string(b))
	if next == string(b) {
		return false, nil
	}
	if kept := keptName(path, of); !exists(kept) {
		if err := os.Link(path, kept); err != nil {
			return false, err
		}
	}
	return true, replace(filepath.Join(filepath.Dir(path), "."+filepath.Base(path)+".salvor-new"), path, []byte(next))
}

// replace replaces a file whole, with the owner and the mode of the old one.
func replace(temp, path string, content []byte) error {
	var st unix.Stat_t
	if err := unix.Stat(path, &st); err != nil {
		return err
	}
	if err := durable.WriteFile(temp, content, os.FileMode(st.Mode&0o777)); err != nil {
		return err
	}
	_ = os.Chown(temp, int(st.Uid), int(st.Gid)) // root's own anyway where this fails
	if err := os.Rename(temp, path); err != nil {
		return err
	}
	return durable.SyncDir(filepath.Dir(path))
}
