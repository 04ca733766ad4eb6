package crypt

import (
	"errors"
	"io"
	"sync"
)

// readAhead reads a stream in its own goroutine, a few blocks ahead of the consumer, so that
// decryption, decompression and hashing run in parallel. Close waits for the goroutine, so reads
// from the stream must return soon after its source is closed.
type readAhead struct {
	full    chan block
	free    chan []byte
	stop    chan struct{}
	once    sync.Once
	done    chan struct{}
	current block
	unread  []byte
}

type block struct {
	buf []byte // returned to the free list once consumed
	n   int
	err error
}

const (
	aheadBlock  = 512 << 10
	aheadBlocks = 4
)

func newReadAhead(r io.Reader) *readAhead {
	a := &readAhead{full: make(chan block, aheadBlocks), free: make(chan []byte, aheadBlocks), stop: make(chan struct{}), done: make(chan struct{})}
	for range aheadBlocks {
		a.free <- make([]byte, aheadBlock)
	}
	go a.fill(r)
	return a
}

// fill reads r into free buffers and queues them, until r fails or the reader is closed.
func (a *readAhead) fill(r io.Reader) {
	defer close(a.done)
	for {
		var buf []byte
		select {
		case buf = <-a.free:
		case <-a.stop:
			return
		}
		n, err := 0, error(nil)
		for n < len(buf) && err == nil {
			var m int
			m, err = r.Read(buf[n:])
			n += m
		}
		a.full <- block{buf, n, err} // never blocks: the channel has capacity for all blocks
		if err != nil {
			return
		}
	}
}

// Read returns the buffered data, and then the stream's error.
func (a *readAhead) Read(p []byte) (int, error) {
	if err := a.next(); err != nil {
		return 0, err
	}
	n := copy(p, a.unread)
	a.unread = a.unread[n:]
	return n, nil
}

// next fills unread if it is empty, or returns the stream's error.
func (a *readAhead) next() error {
	for len(a.unread) == 0 {
		if a.current.err != nil {
			return a.current.err
		}
		if a.current.buf != nil {
			a.free <- a.current.buf
		}
		select {
		case a.current = <-a.full:
		case <-a.stop:
			return io.ErrClosedPipe
		}
		a.unread = a.current.buf[:a.current.n]
	}
	return nil
}

// WriteTo writes the blocks directly to w, which saves the copy that Read makes.
func (a *readAhead) WriteTo(w io.Writer) (int64, error) {
	total := int64(0)
	for {
		if len(a.unread) > 0 {
			n, err := w.Write(a.unread)
			total += int64(n)
			if err != nil {
				return total, err
			}
			a.unread = nil
		}
		err := a.next()
		if errors.Is(err, io.EOF) {
			return total, nil
		}
		if err != nil {
			return total, err
		}
	}
}

// Close stops the goroutine and waits for it.
func (a *readAhead) Close() error {
	a.once.Do(func() { close(a.stop) })
	<-a.done
	return nil
}
