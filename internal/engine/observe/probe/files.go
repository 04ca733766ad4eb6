package probe

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// DanglingLink returns the dangling symbolic link in path or one of its parents, and its target. This
// is what a data dir looks like when its disk is not mounted.
func DanglingLink(path string) (link, target string, ok bool) {
	for link = filepath.Clean(path); link != filepath.Dir(link); link = filepath.Dir(link) {
		if _, err := os.Stat(link); !errors.Is(err, fs.ErrNotExist) {
			break
		}
		target, err := os.Readlink(link)
		if err != nil {
			continue
		}
		if dir, err := filepath.EvalSymlinks(filepath.Dir(link)); err == nil && !filepath.IsAbs(target) {
			target = filepath.Join(dir, target)
		}
		return link, target, true
	}
	return "", "", false
}

// Inaccessible returns the unknown fact for a path that could not be read. If a dangling link is the
// cause, it names the link's target, which the system's error does not.
func Inaccessible[T any](path string, err error) cluster.Known[T] {
	if _, target, ok := DanglingLink(path); ok {
		return cluster.WithReason(cluster.ReasonDangling, cluster.Unknown[T]("a symbolic link points to %s, which does not exist: mount its volume, or remove the link", target))
	}
	return cluster.Unknown[T]("%v", err)
}

// Device returns the device number of a file's file system, or 0 if it is unknown.
func Device(path string) uint64 {
	info, err := os.Stat(path)
	if err != nil {
		return 0
	}
	if st, ok := info.Sys().(*syscall.Stat_t); ok {
		return uint64(st.Dev)
	}
	return 0
}
