package crypt

import (
	"bytes"
	"crypto/sha256"
	"io"
)

// trailerDigest hashes a stream. In the same pass, it checks whether the last 32 bytes are the SHA-256 of the rest.
type trailerDigest struct {
	*digestWriter
	// last holds back up to 32 bytes that are not hashed yet.
	last    []byte
	matches bool
}

func newTrailerDigest() *trailerDigest {
	return &trailerDigest{digestWriter: newDigestWriter(io.Discard)}
}

func (t *trailerDigest) add(p []byte) {
	ready := max(len(t.last)+len(p)-sha256.Size, 0)
	old := min(ready, len(t.last))
	t.hash(t.last[:old])
	t.hash(p[:ready-old])
	t.last = append(t.last[old:], p[ready-old:]...)
}

// finish completes the digest. It is safe to repeat.
func (t *trailerDigest) finish() {
	if t.last != nil {
		t.matches = bytes.Equal(t.h.Sum(nil), t.last)
		t.hash(t.last)
		t.last = nil
	}
}

func (t *trailerDigest) hash(p []byte) { _, _ = t.Write(p) } // cannot fail: it writes to io.Discard
