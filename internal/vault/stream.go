package vault

import (
	"context"
	"io"
	"sync/atomic"
)

// stream reads concurrently fetched chunks in their original order.
type stream struct {
	cancel    context.CancelFunc
	queue     chan chan fetched
	complete  atomic.Bool // the last chunk has been queued
	skip      int64       // bytes to skip in the first chunk
	chunkSize int64       // the chunk size
	free      chan []byte // buffers for reuse
	current   []byte      // the buffer that unread points into
	unread    []byte
	err       error
}

func (r *stream) Read(p []byte) (int, error) {
	for len(r.unread) == 0 {
		if r.err != nil {
			return 0, r.err
		}
		one, ok := <-r.queue
		if !ok {
			r.err = io.EOF
			if !r.complete.Load() {
				r.err = context.Canceled
			}
			continue
		}
		r.release()
		f := <-one
		r.current, r.unread, r.err = f.b, f.b, f.err
		if r.err == nil {
			r.unread = r.unread[r.skip:]
			r.skip = 0
		}
	}
	n := copy(p, r.unread)
	r.unread = r.unread[n:]
	return n, nil
}

// buffer returns a buffer for one chunk, a released one if possible.
func (r *stream) buffer() []byte {
	select {
	case b := <-r.free:
		return b
	default:
		return make([]byte, r.chunkSize)
	}
}

// release makes the current buffer available for reuse.
func (r *stream) release() {
	if r.current == nil {
		return
	}
	select {
	case r.free <- r.current[:cap(r.current)]:
	default:
	}
	r.current, r.unread = nil, nil
}

// Close stops fetching.
func (r *stream) Close() error {
	r.cancel()
	return nil
}
