// Package checksum caches the SHA-256 of an etcd snapshot next to it, so that sending or restoring it
// does not hash it again. A later reader detects damage with a CRC, which takes a fraction of the time.
//
// A snapshot ends in a trailer, the SHA-256 of all preceding bytes. The cache is keyed by that
// trailer, so it never applies to another snapshot at the same path. It can be deleted at any time.
package checksum

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"hash"
	"hash/crc32"
	"os"
)

// Sums are the checksums of a whole snapshot file whose trailer is valid.
type Sums struct {
	SHA256 string `json:"sha256"`
	CRC    uint32 `json:"crc32c"`
}

type cacheEntry struct {
	Sums
	// Key is a hash of the sums and the snapshot's trailer, so it also detects damage to the entry.
	Key string `json:"key"`
}

func keyOf(s Sums, trailer []byte) string {
	return fmt.Sprintf("%x", sha256.Sum256(fmt.Appendf(nil, "%s %d %x", s.SHA256, s.CRC, trailer)))
}

// NewCRC returns the hash that computes Sums.CRC.
func NewCRC() hash.Hash32 { return crc32.New(crc32.MakeTable(crc32.Castagnoli)) }

// Path returns the path of a snapshot's cache file.
func Path(snapshot string) string { return snapshot + ".checksum.json" }

// Save caches the checksums of a snapshot. It ignores errors and does not sync, because a missing or
// partial cache only makes the next reader hash the file.
func Save(snapshot string, s Sums) {
	trailer, err := readTrailer(snapshot)
	if err != nil {
		return
	}
	if b, err := json.Marshal(cacheEntry{s, keyOf(s, trailer)}); err == nil {
		_ = os.WriteFile(Path(snapshot), b, 0o600)
	}
}

// Load returns the checksums that a snapshot has if it is undamaged. It reads only the trailer, so the
// caller must compare one of them with the data.
func Load(snapshot string) (Sums, bool) {
	var e cacheEntry
	if b, err := os.ReadFile(Path(snapshot)); err != nil || json.Unmarshal(b, &e) != nil {
		return Sums{}, false
	}
	if trailer, err := readTrailer(snapshot); err != nil || keyOf(e.Sums, trailer) != e.Key {
		return Sums{}, false
	}
	return e.Sums, true
}

func readTrailer(snapshot string) ([]byte, error) {
	f, err := os.Open(snapshot)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	trailer := make([]byte, sha256.Size)
	_, err = f.ReadAt(trailer, info.Size()-sha256.Size)
	return trailer, err
}
