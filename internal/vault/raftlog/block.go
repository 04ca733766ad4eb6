package raftlog

import (
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/vault/crypt"
)

// Format is the version of the block format. Readers reject a higher one.
const Format = 1

// ErrBad means that a segment is damaged, forged or misplaced.
var ErrBad = i18n.Errorf("the segment cannot be trusted")

// Entry is one committed entry of the raft log.
type Entry struct {
	Index, Term uint64
	Type        int32
	Data        []byte
}

// Sum returns the entry's digest. Requests have unique IDs, so different histories have different
// sums.
func (e Entry) Sum() string { return digest(e.appendTo(binary.AppendUvarint(nil, e.Index))) }

// appendTo appends the term, the type and the data's length as varints, and then the data.
func (e Entry) appendTo(b []byte) []byte {
	for _, n := range []uint64{e.Term, uint64(e.Type), uint64(len(e.Data))} {
		b = binary.AppendUvarint(b, n)
	}
	return append(b, e.Data...)
}

func digest(b []byte) string {
	sum := sha256.Sum256(b)
	return hex.EncodeToString(sum[:])
}

// Mark relates the log to the clock: the entries up to Index were committed by the time At, and
// they result in at least Revision. Only the index defines the order; the time is just a label.
type Mark struct {
	Index    uint64    `json:"index"`
	Revision int64     `json:"revision"`
	At       time.Time `json:"at"`
}

// Header describes a block.
type Header struct {
	Format   int      `json:"format"`
	Cluster  string   `json:"cluster"`
	Timeline Timeline `json:"timeline"`
	First    uint64   `json:"first"`
	Last     uint64   `json:"last"`
	Term     uint64   `json:"term"` // of the last entry
	// Prev is the Sum of the entry before First, and Sum is that of Last. They chain the blocks.
	Prev string `json:"prev,omitempty"`
	Sum  string `json:"sum"`
	// Gap is the reason why the entries before First were not shipped.
	Gap string `json:"gap,omitempty"`
	// Marks always ends with a mark for the last entry.
	Marks     []Mark         `json:"marks"`
	Encrypted bool           `json:"encrypted,omitempty"`
	Key       []byte         `json:"key,omitempty"`
	Sealed    catalog.Digest `json:"sealed"`
	// Recipients are the fingerprints of the keys that can decrypt the entries.
	Recipients []string `json:"recipients,omitempty"`
}

// End returns the mark of the last entry.
func (h Header) End() Mark { return h.Marks[len(h.Marks)-1] }

// block is a verified header with its compressed and encrypted entries.
type block struct {
	Header
	sealed []byte
}

// encode fills in the header and returns the encoded block: the length of the signed header as four
// big-endian bytes, the signed header, and the encrypted entries.
func encode(h *Header, entries []Entry, encrypter *crypt.Encrypter, signer ed25519.PrivateKey) ([]byte, error) {
	size := 0
	for _, e := range entries {
		size += len(e.Data) + 16
	}
	plain := make([]byte, 0, size)
	for _, e := range entries {
		plain = e.appendTo(plain)
	}
	sealed, err := encrypter.Encrypt(plain)
	if err != nil {
		return nil, err
	}
	last := entries[len(entries)-1]
	h.Format, h.First, h.Last, h.Term, h.Sum = Format, entries[0].Index, last.Index, last.Term, last.Sum()
	h.Encrypted, h.Key, h.Sealed = encrypter.Encrypts(), encrypter.Key, catalog.Digest{Size: int64(len(sealed)), SHA256: digest(sealed)}
	h.Recipients = encrypter.Recipients
	signed, err := catalog.Sign(catalog.KindLog, h, signer)
	if err != nil {
		return nil, err
	}
	return append(append(binary.BigEndian.AppendUint32(nil, uint32(len(signed))), signed...), sealed...), nil
}

// decode verifies and returns the block at the start of b.
func decode(b []byte, trusted []ed25519.PublicKey) (blk block, rest []byte, err error) {
	if len(b) < 4 || int64(binary.BigEndian.Uint32(b)) > int64(len(b)-4) {
		return blk, nil, i18n.Errorf("block header is truncated")
	}
	end := 4 + int(binary.BigEndian.Uint32(b))
	if err := catalog.Verify(catalog.KindLog, b[4:end], trusted, &blk.Header); err != nil {
		return blk, nil, err
	}
	b = b[end:]
	switch {
	case blk.Format > Format:
		return blk, nil, i18n.Errorf("block has format %d, but this version supports only up to %d; upgrade salvor", blk.Format, Format)
	case blk.First == 0 || blk.Last < blk.First || len(blk.Marks) == 0:
		return blk, nil, i18n.Errorf("block header has no entries or no timestamps")
	case blk.Sealed.Size < 0 || blk.Sealed.Size > int64(len(b)) || digest(b[:blk.Sealed.Size]) != blk.Sealed.SHA256:
		return blk, nil, i18n.Errorf("block data does not match its signed digest")
	}
	blk.sealed = b[:blk.Sealed.Size]
	return blk, b[blk.Sealed.Size:], nil
}

// open decrypts a block and returns its entries.
func (k block) open(decrypter *crypt.Decrypter) ([]Entry, error) {
	plain, err := decrypter.Decrypt(k.sealed, k.Encrypted, k.Key)
	if err != nil {
		return nil, i18n.Errorf("decrypt shipped log entries %d to %d: %w", k.First, k.Last, err)
	}
	entries := parseEntries(plain, k.First)
	if len(entries) == 0 || entries[len(entries)-1].Sum() != k.Sum {
		return nil, i18n.Errorf("%w: entries %d to %d do not match their header", ErrBad, k.First, k.Last)
	}
	return entries, nil
}

// parseEntries decodes the output of appendTo, numbering the entries from index. It returns nil if b
// is malformed.
func parseEntries(b []byte, index uint64) (all []Entry) {
	for ; len(b) > 0; index++ {
		var field [3]uint64
		for i := range field {
			var n int
			if field[i], n = binary.Uvarint(b); n <= 0 {
				return nil
			}
			b = b[n:]
		}
		term, entryType, size := field[0], int32(field[1]), field[2]
		if size > uint64(len(b)) {
			return nil
		}
		all = append(all, Entry{index, term, entryType, b[:size]})
		b = b[size:]
	}
	return all
}
