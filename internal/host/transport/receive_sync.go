package transport

import (
	"bytes"
	"hash"
	"os"
)

// ending digests a file that may end in the digest of all before, as etcd's
// snapshots do.
type ending struct {
	sum  hash.Hash
	from int64 // where such a digest begins
	own  []byte
	last []byte
}

// add takes in what lies at a place.
func (e *ending) add(b []byte, at int64) {
	head := b[:min(max(e.from-at, 0), int64(len(b)))]
	e.sum.Write(head)
	if at <= e.from && at+int64(len(head)) == e.from {
		e.own = e.sum.Sum(nil)
	}
	e.last = append(e.last, b[len(head):]...)
	e.sum.Write(b[len(head):])
}

func (e *ending) sealed() bool { return len(e.own) > 0 && bytes.Equal(e.own, e.last) }

// syncer makes what was written durable beside what is being written.
type syncer struct {
	f       *os.File
	running chan error
}

// begin waits for the one before, and gives its error.
func (s *syncer) begin() error {
	if err := s.wait(); err != nil {
		return err
	}
	done := make(chan error, 1)
	go func() { done <- s.f.Sync() }()
	s.running = done
	return nil
}

func (s *syncer) wait() error {
	if s.running == nil {
		return nil
	}
	err := <-s.running
	s.running = nil
	return err
}
