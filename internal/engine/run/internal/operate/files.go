package operate

import (
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/engine/run/internal/selinux"
)

func savedPath(path, caseName string) string { return path + ".salvor-" + filepath.Base(caseName) }

// editFile applies edit to a file's content, and reports whether it changed. The old file is kept
// next to it under the case's name.
func editFile(path, caseName string, edit func(string) string) (bool, error) {
	path, err := filepath.EvalSymlinks(path)
	if err != nil {
		return false, err
	}
	b, err := os.ReadFile(path)
	if err != nil {
		return false, err
	}
	next := edit(string(b))
	if next == string(b) {
		return false, nil
	}
	if kept := savedPath(path, caseName); !exists(kept) {
		if err := os.Link(path, kept); err != nil {
			return false, err
		}
	}
	return true, replace(filepath.Join(filepath.Dir(path), "."+filepath.Base(path)+".salvor-new"), path, []byte(next))
}

// replace atomically replaces a file by way of the path temp, and preserves its owner, mode and SELinux context.
func replace(temp, path string, content []byte) error {
	var st unix.Stat_t
	if err := unix.Stat(path, &st); err != nil {
		return err
	}
	if err := durable.WriteFile(temp, content, os.FileMode(st.Mode&0o777)); err != nil {
		return err
	}
	_ = os.Chown(temp, int(st.Uid), int(st.Gid)) // fails only without root, which cannot change owners anyway
	if err := selinux.Rename(temp, path); err != nil {
		return err
	}
	return durable.SyncDir(filepath.Dir(path))
}
