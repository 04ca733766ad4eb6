package vault

import (
	"context"
	"io"
	"sync/atomic"
)

// stream reads concurrently fetched chunks in their original order.
type stream struct {
	cancel   context.CancelFunc
	queue    chan chan fetched
	complete atomic.Bool // the last chunk has been queued
	skip     int64       // bytes to skip in the first chunk
	size     int64       // the chunk size
	free     chan []byte // buffers for reuse
	whole    []byte      // the buffer that cur is the unread part of
	cur      []byte
	err      error
}

func (r *stream) Read(p []byte) (int, error) {
	for len(r.cur) == 0 {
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
		r.whole, r.cur, r.err = f.b, f.b, f.err
		if r.err == nil {
			r.cur = r.cur[r.skip:]
			r.skip = 0
		}
	}
	n := copy(p, r.cur)
	r.cur = r.cur[n:]
	return n, nil
}

// buffer returns a buffer for one chunk.
func (r *stream) buffer() []byte {
	select {
	case b := <-r.free:
		return b
	default:
		return make([]byte, r.size)
	}
}

// release makes the current buffer available for reuse.
func (r *stream) release() {
	if r.whole == nil {
		return
	}
	select {
	case r.free <- r.whole[:cap(r.whole)]:
	default:
	}
	r.whole, r.cur = nil, nil
}

// Close stops fetching.
func (r *stream) Close() error {
	r.cancel()
	return nil
}
