package apiwrite

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
)

// contents locates the staged objects by digest, so that only those being written are in memory.
type contents map[string]extent

type extent struct {
	path         string
	offset, size int
}

// indexContents reads a directory of files with one object per line.
func indexContents(dir string) (contents, error) {
	out := contents{}
	files, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return out, nil // all objects were already written, or none has content
	}
	for _, f := range files {
		path, offset := filepath.Join(dir, f.Name()), 0
		b, err := os.ReadFile(path)
		if err != nil {
			return nil, err
		}
		for content := range bytes.SplitSeq(b, []byte("\n")) {
			out[worklist.Digest(content)] = extent{path, offset, len(content)}
			offset += len(content) + 1
		}
	}
	return out, err
}

// read returns the content with a digest. It returns nil if that is missing or was modified on disk.
func (c contents) read(digest string) ([]byte, error) {
	at, has := c[digest]
	if !has {
		return nil, nil
	}
	f, err := os.Open(at.path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	b := make([]byte, at.size)
	if _, err := f.ReadAt(b, int64(at.offset)); err != nil || worklist.Digest(b) != digest {
		return nil, err
	}
	return b, nil
}
