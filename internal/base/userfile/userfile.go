// Package userfile reads files that a user has named. Such a file can be a pipe that never opens or a
// device that never ends, so reading it can be cancelled and limited.
package userfile

import (
	"context"
	"io"
	"os"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// Read returns the content of a file. It fails if that is larger than limit bytes.
func Read(ctx context.Context, path string, limit int64) ([]byte, error) {
	r := Open(ctx, path)
	defer r.Close()
	b, err := io.ReadAll(io.LimitReader(r, limit+1))
	if int64(len(b)) > limit {
		return nil, i18n.Errorf("%s is larger than the limit of %s", path, i18n.Size(limit))
	}
	return b, err
}

// Open returns a reader of a file that fails as soon as ctx is cancelled. Any error from opening the file
// is returned by the first read.
func Open(ctx context.Context, path string) io.ReadCloser {
	return inBackground(ctx, func(w io.Writer) error {
		f, err := os.Open(path)
		if err != nil {
			return err
		}
		defer f.Close()
		_, err = io.Copy(w, struct{ io.Reader }{f}) // hides WriteTo, which would add itself to an error
		return err
	})
}

// Cancellable returns a reader of r that fails as soon as ctx is cancelled. It reads ahead.
func Cancellable(ctx context.Context, r io.Reader) io.ReadCloser {
	return inBackground(ctx, func(w io.Writer) error {
		_, err := io.Copy(w, r)
		return err
	})
}

// inBackground returns what write writes. A blocked system call cannot be interrupted, so its goroutine
// is abandoned.
func inBackground(ctx context.Context, write func(io.Writer) error) io.ReadCloser {
	r, w := io.Pipe()
	stop := context.AfterFunc(ctx, func() { _ = w.CloseWithError(ctx.Err()) })
	go func() {
		defer stop()
		_ = w.CloseWithError(write(w))
	}()
	return r
}
