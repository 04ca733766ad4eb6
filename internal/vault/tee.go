package vault

import (
	"context"
	"io"
	"sync"

	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/vault/target"
)

// Tee receives a part's stored bytes while Commit reads them back from a target, which saves a
// second download. They are not verified yet. It may return without reading all of them.
type Tee func(p catalog.Part, target string, sealed io.Reader)

// teeTarget passes the downloads of a backup's parts to a Tee.
type teeTarget struct {
	target.Target
	manifest catalog.Manifest
	tee      Tee
}

// MediumLabel returns the label of the wrapped target's medium.
func (t teeTarget) MediumLabel() string { return mediumLabel(t.Target) }

// Get reads a range; see target.Target.
func (t teeTarget) Get(ctx context.Context, k string, offset, length int64) (io.ReadCloser, error) {
	src, err := t.Target.Get(ctx, k, offset, length)
	for _, p := range t.manifest.Parts {
		if err != nil || k != key(t.manifest.ID, p.Object) {
			continue
		}
		in, out := io.Pipe()
		r := &teeReader{src: src, out: out}
		r.running.Go(func() {
			defer in.Close()
			t.tee(p, t.Name(), in)
		})
		return r, nil
	}
	return src, err
}

type teeReader struct {
	src     io.ReadCloser
	out     *io.PipeWriter
	running sync.WaitGroup
}

func (r *teeReader) Read(b []byte) (int, error) {
	n, err := r.src.Read(b)
	if n > 0 {
		_, _ = r.out.Write(b[:n]) // a Tee that has given up must not fail the backup
	}
	return n, err
}

// Close waits for the Tee.
func (r *teeReader) Close() error {
	_ = r.out.Close() // never fails
	r.running.Wait()
	return r.src.Close()
}
