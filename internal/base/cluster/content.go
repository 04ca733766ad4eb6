package cluster

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"hash"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// ContentHasher computes a Content from live keys in ascending byte order. The zero value is not
// usable; call NewContentHasher.
type ContentHasher struct {
	sum     hash.Hash
	buf     []byte
	lastKey []byte
	keys    int64
}

// NewContentHasher returns an empty ContentHasher.
func NewContentHasher() *ContentHasher { return &ContentHasher{sum: sha256.New()} }

// Add hashes one live key. Keys must be added in strictly ascending byte order, as a Range request
// returns them. The empty key is skipped: etcd rejects it, and only etcdutl's revision bump leaves
// one in a db.
//
// Each field (key, value, create revision, modification revision, version) is
// written as its length (8 bytes, big endian) and its bytes; a number is 8
// bytes, big endian.
func (h *ContentHasher) Add(key, value []byte, create, mod, version int64) error {
	if len(key) == 0 {
		return nil
	}
	if h.keys > 0 && bytes.Compare(h.lastKey, key) >= 0 {
		return i18n.Errorf("hash content: key %q does not come after %q", key, h.lastKey)
	}
	h.lastKey = append(h.lastKey[:0], key...)
	h.keys++
	h.buf = h.buf[:0]
	h.appendField(key)
	h.appendField(value)
	for _, n := range []int64{create, mod, version} {
		h.buf = binary.BigEndian.AppendUint64(h.buf, 8)
		h.buf = binary.BigEndian.AppendUint64(h.buf, uint64(n))
	}
	h.sum.Write(h.buf)
	return nil
}

func (h *ContentHasher) appendField(b []byte) {
	h.buf = binary.BigEndian.AppendUint64(h.buf, uint64(len(b)))
	h.buf = append(h.buf, b...)
}

// Sum returns the fingerprint of the keys added so far, labeled with revision.
func (h *ContentHasher) Sum(revision int64) Content {
	return Content{Revision: revision, Keys: h.keys, SHA256: hex.EncodeToString(h.sum.Sum(nil))}
}
