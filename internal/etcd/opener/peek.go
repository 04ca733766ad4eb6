package opener

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"os"
	"time"

	"github.com/salvor-project/salvor/internal/base/archive"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
)

// The limits of Peek.
const (
	maxPeekBytes   = 256 << 20
	maxPeekEntries = 5000
)

// Packed describes a compressed file or an archive from its beginning.
type Packed struct {
	// Layers are the formats around its first db, outermost first, or else only the outermost. They are empty
	// for a plain file.
	Layers []string
	HasDB  bool
	// Commit and Saved are set if the file can contain nothing but that db. Commit is its datadir.LastCommitID.
	Commit string
	Saved  time.Time
	// Err says why a file without HasDB may still contain a db. Open may find it, unless Opaque is set.
	Err    error
	Opaque bool
}

// Peek looks for a db at the start of a regular file, without writing anything.
func Peek(ctx context.Context, path string, modified time.Time) (p Packed) {
	f, err := os.Open(path)
	if err != nil {
		return p
	}
	defer f.Close()
	result, err := archive.Walker{MaxBytes: maxPeekBytes, MaxFiles: maxPeekEntries, Visit: func(f archive.File, r *bufio.Reader) error {
		head, _ := r.Peek(archive.HeadSize)
		commit, isDB := datadir.LastCommitID(head)
		if !isDB || len(f.In) == 0 {
			return nil
		}
		p.Layers, p.HasDB = f.In, true
		if !f.HasSiblings {
			p.Commit, p.Saved = commit, savedAt(f, modified)
		}
		return archive.ErrStop
	}}.Walk(ctx, f)
	if p.HasDB || result.Kind == "" {
		return p
	}
	p.Layers, p.Err = []string{result.Kind}, err
	for _, problem := range result.Problems {
		_, corrupt := errors.AsType[*archive.CorruptError](problem.Err)
		p.Err, p.Opaque = cmp.Or(p.Err, problem.Err), p.Opaque || !corrupt && err == nil
	}
	return p
}
