package datadir

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"io"
	"slices"

	"go.etcd.io/etcd/server/v3/storage/schema"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/etcd/datadir/internal/bolt"
)

// KeyIndex says where a snapshot has the values of its live keys. It is sorted by hash. Its stored form is the
// fields of each entry in big-endian order.
type KeyIndex []IndexedKey

// IndexedKey is an entry of a KeyIndex.
type IndexedKey struct {
	// Hash is the start of the key's SHA-256.
	Hash uint64
	// Revision is the key's mod revision.
	Revision int64
	// Offset and Size locate its record in the snapshot.
	Offset int64
	Size   uint32
}

func hashOfKey(key []byte) uint64 {
	sum := sha256.Sum256(key)
	return binary.BigEndian.Uint64(sum[:])
}

// IndexKeys indexes the wanted keys of a snapshot while it streams by. It may stop before the end of the stream.
func IndexKeys(snapshot io.Reader, wanted func(key []byte) bool) (KeyIndex, error) {
	all, err := bolt.ScanStream(snapshot, string(schema.Key.Name()), func(name, value []byte, offset int64) (IndexedKey, bool) {
		if len(name) < 17 { // spares the other buckets an error value
			return IndexedKey{}, false
		}
		at, nameErr := parseRevision(name)
		r, err := parseRecord(value)
		if nameErr != nil || err != nil || !wanted(r.key) {
			return IndexedKey{}, false
		}
		k := IndexedKey{Hash: hashOfKey(r.key), Revision: at.main, Offset: offset, Size: uint32(len(value))}
		if at.tombstone {
			k.Size = 0
		}
		return k, true
	})
	if err != nil {
		return nil, i18n.Errorf("index the snapshot: %w", err)
	}
	slices.Reverse(all) // the newest version of each key comes first, and stays
	slices.SortStableFunc(all, func(a, b IndexedKey) int { return cmp.Compare(a.Hash, b.Hash) })
	all = slices.CompactFunc(all, func(a, b IndexedKey) bool { return a.Hash == b.Hash })
	return slices.DeleteFunc(all, func(k IndexedKey) bool { return k.Size == 0 }), nil
}

// Bytes returns the stored form.
func (x KeyIndex) Bytes() []byte {
	b, _ := binary.Append(nil, binary.BigEndian, []IndexedKey(x)) // the entries have a fixed size
	return b
}

// ParseKeyIndex reads the stored form.
func ParseKeyIndex(b []byte) (KeyIndex, error) {
	x := make([]IndexedKey, (len(b)+binary.Size(IndexedKey{})-1)/binary.Size(IndexedKey{}))
	_, err := binary.Decode(b, binary.BigEndian, x)
	return x, err
}

// Find returns the entry of a key, or the zero entry if the key is not live.
func (x KeyIndex) Find(key []byte) IndexedKey {
	i, found := slices.BinarySearchFunc(x, hashOfKey(key), func(k IndexedKey, hash uint64) int { return cmp.Compare(k.Hash, hash) })
	if !found {
		return IndexedKey{}
	}
	return x[i]
}

// Value reads the value of the entry's key from the snapshot.
func (k IndexedKey) Value(snapshot io.ReaderAt, key []byte) ([]byte, error) {
	b := make([]byte, k.Size)
	if _, err := snapshot.ReadAt(b, k.Offset); err != nil {
		return nil, err
	}
	r, err := parseRecord(b)
	if err != nil || !bytes.Equal(r.key, key) || r.mod != k.Revision {
		return nil, i18n.Errorf("the index does not match the snapshot")
	}
	return r.value, nil
}
