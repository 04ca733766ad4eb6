package durable

import (
	"errors"
	"io/fs"
	"path/filepath"
	"syscall"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// CheckFreeSpace returns an error unless the file system of dir, or of its nearest existing ancestor,
// has at least need bytes available to unprivileged users.
func CheckFreeSpace(dir string, need int64) error {
	var s syscall.Statfs_t
	err := syscall.Statfs(dir, &s)
	for errors.Is(err, fs.ErrNotExist) && dir != filepath.Dir(dir) {
		dir = filepath.Dir(dir)
		err = syscall.Statfs(dir, &s)
	}
	if err != nil {
		return i18n.Errorf("check free space in %s: %w", dir, err)
	}
	if free := int64(s.Bavail) * int64(s.Bsize); free < need {
		return &SpaceError{dir, free, need}
	}
	return nil
}

// SpaceError reports that a directory has too little free space.
type SpaceError struct {
	dir        string
	free, need int64
}

func (e *SpaceError) Error() string { return e.Text().String() }

// Text returns the translatable message.
func (e *SpaceError) Text() i18n.Text {
	return i18n.Textf("%s has %d {byte|bytes} free, but %d {is|are} needed: free up space or choose another directory", e.dir, e.free, e.need)
}
