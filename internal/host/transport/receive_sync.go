package transport

import (
	"bytes"
	"hash"
	"os"
)

// trailingHashCheck hashes a file, and checks whether its last bytes are the SHA-256 of everything
// before them, as in an etcd snapshot.
type trailingHashCheck struct {
	sum        hash.Hash
	crc        hash.Hash32
	hashOffset int64 // the offset at which a trailing hash would start
	computed   []byte
	trailer    []byte
}

// add hashes b, which starts at offset at in the file.
func (c *trailingHashCheck) add(b []byte, at int64) {
	c.crc.Write(b)
	head := b[:min(max(c.hashOffset-at, 0), int64(len(b)))] // the bytes before the trailing hash
	c.sum.Write(head)
	if at <= c.hashOffset && at+int64(len(head)) == c.hashOffset {
		c.computed = c.sum.Sum(nil)
	}
	c.trailer = append(c.trailer, b[len(head):]...)
	c.sum.Write(b[len(head):])
}

func (c *trailingHashCheck) matches() bool {
	return len(c.computed) > 0 && bytes.Equal(c.computed, c.trailer)
}

// syncer syncs a file in the background while writing continues.
type syncer struct {
	f       *os.File
	running chan error
}

// begin waits for the previous sync and returns its error, or else starts the next one.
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
