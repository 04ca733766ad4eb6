package wal

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"

	etcdwal "go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/etcd/datadir/internal/wire"
)

// castagnoli is the CRC table that the WAL uses (server/storage/wal/wal.go).
var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Frame is one record in a WAL file: an 8-byte header with the length and padding size, the record,
// and its padding (server/storage/wal/encoder.go, encodeFrameSize).
type Frame struct {
	off, End int64
	Type     int64
	crc      uint32 // the stored running checksum of all data up to and including this record
	Data     []byte
}

// Errors returned by ParseFrame. ErrEnd is the normal end of a segment: either the end of the file
// or the zeros of preallocated space.
var (
	ErrEnd     = i18n.Errorf("end of the WAL file")
	ErrOverrun = i18n.Errorf("the record is longer than the rest of the file")
	ErrRecord  = i18n.Errorf("the record cannot be decoded")
)

// ParseFrame parses the frame at off. If it returns ErrRecord, the frame's off and End are still set.
func ParseFrame(buf []byte, off int64) (Frame, error) {
	f := Frame{off: off}
	rest := int64(len(buf)) - off
	if rest <= 0 {
		return f, ErrEnd
	}
	if rest < 8 {
		return f, ErrOverrun
	}
	head := binary.LittleEndian.Uint64(buf[off:])
	if head == 0 {
		return f, ErrEnd
	}
	size := int64(head &^ (0xff << 56))
	var pad int64
	if int64(head) < 0 {
		pad = int64(head>>56) & 7
	}
	if size > rest-8-pad {
		return f, ErrOverrun
	}
	f.End = off + 8 + size + pad
	kind, crc, data, ok := parseRecord(buf[off+8 : off+8+size])
	if !ok {
		return f, ErrRecord
	}
	f.Type, f.crc, f.Data = kind, crc, data
	if f.Type < etcdwal.MetadataType || f.Type > etcdwal.SnapshotType {
		return f, ErrRecord
	}
	return f, nil
}

// errTooLong means that a WAL file or one of its entries is larger than etcd could have written.
var errTooLong = i18n.Errorf("the file is larger than any WAL file that etcd writes")

// hasValidType reports whether f's type is consistent with its position and contents. isSecond says
// whether f is the second record in its file.
//
// The checksum does not cover the type, and the messages are similar enough to decode as each other.
// An entry mislabeled as a HardState would be lost silently, and a HardState mislabeled as an entry
// would overwrite one. The rules are:
//   - Each file starts with a checksum record and then a metadata record, and neither appears
//     anywhere else (server/storage/wal/wal.go, Create and cut).
//   - A configuration change entry has data.
//   - A HardState has a term, and no fields other than its three numbers.
func hasValidType(f Frame, isSecond bool) bool {
	switch f.Type {
	case etcdwal.CrcType:
		return f.off == 0 && len(f.Data) == 0
	case etcdwal.MetadataType:
		return isSecond
	case etcdwal.EntryType:
		e, _, _, err := ParseEntry(f.Data)
		return f.off > 0 && !isSecond && err == nil && (e.Type == raftpb.EntryNormal ||
			len(e.Data) > 0 && (e.Type == raftpb.EntryConfChange || e.Type == raftpb.EntryConfChangeV2))
	case etcdwal.StateType:
		return f.off > 0 && !isSecond && IsHardState(f.Data)
	}
	return f.off > 0 && !isSecond
}

// IsHardState reports whether b is a raftpb.HardState with a term.
func IsHardState(b []byte) bool {
	term := uint64(0)
	for len(b) > 0 {
		f, rest, ok := wire.NextField(b)
		if !ok || !f.Varint || f.ID > 3 {
			return false
		}
		if f.ID == 1 {
			term = f.Number
		}
		b = rest
	}
	return term > 0
}

// Chain is the running checksum of a WAL. While it is not known, as at the start of the oldest
// remaining file, the next record's checksum is trusted.
type Chain struct {
	sum   uint32
	known bool
}

// Accepts reports whether f continues the chain, and if so advances it.
func (c *Chain) Accepts(f Frame) bool {
	want := c.sum // a checksum record only repeats the sum so far
	if c.known && f.Type != etcdwal.CrcType {
		want = crc32.Update(c.sum, castagnoli, f.Data)
	}
	if c.known && want != f.crc {
		return false
	}
	c.sum, c.known = f.crc, true
	return true
}

// sector is the smallest unit in which a disk writes or loses data.
const sector = 512

// isTorn reports whether f was only partly written. Like etcd, it assumes so if one of the frame's
// sectors is all zeros (server/storage/wal/decoder.go, isTornEntry).
func isTorn(buf []byte, f Frame) bool {
	for at := f.off + 8; at < f.End; {
		to := min(at-at%sector+sector, f.End)
		if allZero(buf[at:to]) {
			return true
		}
		at = to
	}
	return false
}

// allZero reports whether b contains only zeros. Comparing b with itself shifted is faster than a loop.
func allZero(b []byte) bool {
	return len(b) == 0 || (b[0] == 0 && bytes.Equal(b[1:], b[:len(b)-1]))
}

// resync finds the next offset after the damaged frame bad where valid records resume, and returns
// it with the checksum chain at that point. bad.End is 0 if even the frame's length is invalid.
//
// An offset is accepted if its record continues the checksum stored in the damaged record, or if two
// consecutive records continue each other. In the second case the first record only supplies the
// checksum and is skipped.
func resync(buf []byte, bad Frame) (int64, Chain, bool) {
	if bad.End > bad.off && bad.crc != 0 {
		c := Chain{bad.crc, true}
		if f, err := ParseFrame(buf, bad.End); err == nil && f.Type != etcdwal.CrcType && c.Accepts(f) {
			return f.off, Chain{bad.crc, true}, true
		}
	}
	for off := bad.off + 8; off+16 <= int64(len(buf)); off += 8 {
		if !looksLikeFrame(buf[off:]) {
			continue
		}
		f, err := ParseFrame(buf, off)
		if err != nil || f.Type == etcdwal.CrcType {
			continue
		}
		next, err := ParseFrame(buf, f.End)
		c := Chain{f.crc, true}
		if err == nil && len(next.Data) > 0 && c.Accepts(next) {
			return next.off, Chain{f.crc, true}, true
		}
	}
	return 0, Chain{}, false
}

// looksLikeFrame is a cheap test for the start of a frame: a nonzero length below 1 GiB, followed
// by the protobuf tag of the record type and one of its five values.
func looksLikeFrame(b []byte) bool {
	return b[3] < 0x40 && b[4]|b[5]|b[6] == 0 && (b[7] == 0 || (b[7] >= 0x81 && b[7] <= 0x87)) &&
		b[8] == 0x08 && b[9] >= byte(etcdwal.MetadataType) && b[9] <= byte(etcdwal.SnapshotType) && b[0]|b[1]|b[2] != 0
}

// ParseEntry parses a raftpb.Entry without copying (raft/v3/raftpb/raft.proto).
func ParseEntry(b []byte) (e Entry, index, term uint64, err error) {
	for len(b) > 0 {
		f, rest, ok := wire.NextField(b)
		if !ok {
			return e, 0, 0, wire.ErrMalformed
		}
		b = rest
		switch {
		case f.ID == 1 && f.Varint:
			e.Type = raftpb.EntryType(f.Number)
		case f.ID == 2 && f.Varint:
			term = f.Number
		case f.ID == 3 && f.Varint:
			index = f.Number
		case f.ID == 4 && f.Bytes:
			e.Data = f.Data
		}
	}
	return e, index, term, nil
}

// parseRecord parses a walpb.Record without copying (server/storage/wal/walpb/record.proto). ok is
// false if it is invalid or has no type.
func parseRecord(b []byte) (kind int64, crc uint32, data []byte, ok bool) {
	for len(b) > 0 {
		f, rest, valid := wire.NextField(b)
		if !valid {
			return 0, 0, nil, false
		}
		b = rest
		switch {
		case f.ID == 1 && f.Varint:
			kind, ok = int64(f.Number), true
		case f.ID == 2 && f.Varint:
			crc = uint32(f.Number)
		case f.ID == 3 && f.Bytes:
			data = f.Data
		}
	}
	return kind, crc, data, ok
}
