package demo

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// copyTree copies the directories and regular files of a stopped member's data dir. It skips
// preallocated WAL files (N.tmp, 64 MB each), which etcd recreates.
func copyTree(from, to string) error {
	return filepath.WalkDir(from, func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		rel, err := filepath.Rel(from, path)
		if err != nil {
			return err
		}
		target := filepath.Join(to, rel)
		switch {
		case d.IsDir():
			return os.MkdirAll(target, 0o700)
		case strings.HasSuffix(d.Name(), ".tmp"):
			return nil
		case d.Type().IsRegular():
			return copyFile(path, target)
		}
		return i18n.Errorf("copy %s: not a regular file or directory", path)
	})
}

// copyFile copies a file and preserves its holes, because most of a WAL file is preallocated space.
func copyFile(from, to string) error {
	src, err := os.Open(from)
	if err != nil {
		return i18n.Errorf("copy file: %w", err)
	}
	defer src.Close()
	info, err := src.Stat()
	if err != nil {
		return i18n.Errorf("copy file: %w", err)
	}
	dst, err := os.OpenFile(to, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return i18n.Errorf("copy file: %w", err)
	}
	err = copyExtents(src, dst, info.Size())
	if err == nil {
		err = dst.Truncate(info.Size())
	}
	if err := errors.Join(err, dst.Close()); err != nil {
		return i18n.Errorf("copy %s: %w", from, err)
	}
	return nil
}

// copyExtents copies the parts of a sparse file that hold data to the same offsets in dst.
func copyExtents(src, dst *os.File, size int64) error {
	for at := int64(0); at < size; {
		begin, err := unix.Seek(int(src.Fd()), at, unix.SEEK_DATA)
		if errors.Is(err, unix.ENXIO) {
			return nil // only a hole is left
		}
		if errors.Is(err, unix.EINVAL) || errors.Is(err, unix.EOPNOTSUPP) {
			begin = at // the file system does not support sparse files
		} else if err != nil {
			return err
		}
		end, err := unix.Seek(int(src.Fd()), begin, unix.SEEK_HOLE)
		if err != nil {
			end = size
		}
		if _, err := src.Seek(begin, io.SeekStart); err != nil {
			return err
		}
		if _, err := dst.Seek(begin, io.SeekStart); err != nil {
			return err
		}
		if _, err := io.CopyN(dst, src, end-begin); err != nil {
			return err
		}
		at = end
	}
	return nil
}
