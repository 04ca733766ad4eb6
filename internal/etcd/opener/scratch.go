package opener

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"strconv"

	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/host/diskspace"
)

// maxFileBytes is eight times the largest db that etcd recommends.
const maxFileBytes = 64 << 30

// scratch is a temporary directory that is created when it is first needed. Its paths are made of numbers
// and the fixed names of etcd's files, so no name in an archive can lead outside it.
type scratch struct {
	parent      string
	forRecovery bool
	guard       diskspace.Guard
	dir         string
	remove      func() error
	count       int
}

// newDir creates an empty subdirectory.
func (s *scratch) newDir() (path string, err error) {
	if s.dir == "" {
		if s.dir, s.remove, err = durable.MakeTempDir(durable.LargeTempDir(s.parent), "salvor-snapshot-"); err != nil {
			return "", err
		}
	}
	s.count++
	path = filepath.Join(s.dir, strconv.Itoa(s.count)+".d")
	return path, os.Mkdir(path, 0o700)
}

func (s *scratch) close() {
	if s.dir != "" {
		_ = s.remove() // the next run removes what is left
		s.dir = ""
	}
}

// save writes r to path. size is the expected size, or 0. If reading fails, save keeps what it has read and
// returns readErr.
func (s *scratch) save(r io.Reader, size int64, path string) (readErr, err error) {
	if err := s.checkRoom(size, size); err != nil {
		return nil, err
	}
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	w, buffer, total := durable.WritebackWriter{File: f}, make([]byte, 1<<20), int64(0)
	for readErr == nil {
		var n int
		n, readErr = fill(r, buffer)
		total += int64(n)
		if err := s.checkRoom(total, int64(n)); err != nil {
			return nil, err
		}
		if _, err := w.Write(buffer[:n]); err != nil {
			return nil, err
		}
	}
	if errors.Is(readErr, io.EOF) {
		readErr = nil
	}
	return readErr, f.Close()
}

// fill is like io.ReadFull, but returns the reader's own error.
func fill(r io.Reader, buffer []byte) (n int, err error) {
	for n < len(buffer) && err == nil {
		var more int
		more, err = r.Read(buffer[n:])
		n += more
	}
	return n, err
}

// checkRoom fails if a file of the given size is too large, or if more bytes do not fit on the disk.
func (s *scratch) checkRoom(size, more int64) error {
	if size > maxFileBytes {
		return i18n.Errorf("it contains a file that is larger than the limit of %s", i18n.Size(maxFileBytes))
	}
	check := s.guard.Check
	if s.forRecovery {
		check = diskspace.CheckForRecovery
	}
	if err := check(filepath.Dir(s.dir), more); err != nil {
		return i18n.WithHint(err, "free up space, or set TMPDIR to a directory on another disk")
	}
	return nil
}

// spool stores r in a file that disappears when it is closed.
func (s *scratch) spool(r io.Reader) (*os.File, error) {
	dir, err := s.newDir()
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	path := filepath.Join(dir, "archive")
	if err := errors.Join(s.save(r, 0, path)); err != nil {
		return nil, err
	}
	return os.Open(path)
}
