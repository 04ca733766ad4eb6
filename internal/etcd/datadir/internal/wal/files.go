package wal

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// SegmentName is the name of a WAL file: sequence number and first index.
type SegmentName struct {
	Name       string
	Seq, Index uint64
}

// SegmentNames lists the WAL files in dir in order. It ignores other files, including the *.tmp
// files that etcd preallocates (server/storage/wal/util.go).
func SegmentNames(dir string) ([]SegmentName, error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	var names []SegmentName
	for _, e := range entries {
		n := SegmentName{Name: e.Name()}
		if filepath.Ext(n.Name) != ".wal" {
			continue
		}
		if _, err := fmt.Sscanf(n.Name, "%016x-%016x.wal", &n.Seq, &n.Index); err == nil {
			names = append(names, n)
		}
	}
	return names, nil
}

// WithMissingHint appends to problem where the missing WAL directory dir may have gone: it is a
// dangling symbolic link, or a sibling directory with a similar name contains a WAL. Directories
// that Salvor moved aside are not mentioned, because they belong to a case.
func WithMissingHint(problem i18n.Text, dir string) i18n.Text {
	if to, err := os.Readlink(dir); err == nil {
		if _, err := os.Stat(dir); err != nil {
			return i18n.Textf("%s; %s is a symbolic link to %s, whose disk is probably not mounted", problem, dir, to)
		}
	}
	entries, _ := os.ReadDir(filepath.Dir(dir)) // the hint is best effort
	var found []string
	for _, e := range entries {
		if !strings.Contains(e.Name(), filepath.Base(dir)) || strings.Contains(e.Name(), ".salvor") || e.Name() == filepath.Base(dir)+".tmp" {
			continue
		}
		path := filepath.Join(filepath.Dir(dir), e.Name())
		if names, err := SegmentNames(path); err == nil && len(names) > 0 {
			found = append(found, path)
		}
	}
	if len(found) == 0 {
		return problem
	}
	return i18n.Textf("%s; found a WAL in %s", problem, strings.Join(found, ", "))
}

// readInto reads a segment into *buf, which it grows if necessary, and returns its data and its size.
// The data omits most of the zeros at the end of the file, where etcd preallocates 64 MB.
func readInto(path string, buf *[]byte) (data []byte, size int64, err error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, 0, err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return nil, 0, err
	}
	length := trimZeros(f, writtenLength(f, info.Size()))
	if length > int64(cap(*buf)) {
		*buf = make([]byte, length+length/16) // full segments differ a little in size
	}
	n, err := f.ReadAt((*buf)[:length], 0)
	if errors.Is(err, io.EOF) {
		return (*buf)[:n], int64(n), nil // the file shrank in the meantime
	}
	return (*buf)[:n], info.Size(), err
}

// trimZeros shortens length by the blocks at its end that contain only zeros. A file system reports
// preallocated space as written once it is in the page cache. Read errors are left to the caller's read.
func trimZeros(f *os.File, length int64) int64 {
	const blockSize = 128 << 10
	block := make([]byte, blockSize)
	for ; length >= blockSize; length -= blockSize {
		if _, err := f.ReadAt(block, length-blockSize); err != nil || !allZero(block) {
			break
		}
	}
	return length
}

// padded restores the zeros that readInto omitted.
func padded(data []byte, size int64) []byte {
	return append(data, make([]byte, size-int64(len(data)))...)
}

// writtenLength returns where the preallocated space at the end of a file begins, or its
// size if the file system cannot tell.
func writtenLength(f *os.File, size int64) int64 {
	hole, err := f.Seek(0, unix.SEEK_HOLE)
	if err != nil || hole >= size {
		return size
	}
	if _, err := f.Seek(hole, unix.SEEK_DATA); !errors.Is(err, unix.ENXIO) {
		return size
	}
	return hole
}
