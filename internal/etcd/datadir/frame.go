package datadir

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"

	etcdwal "go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// castagnoli is the CRC table that the WAL uses (server/storage/wal/wal.go).
var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// frame is one record in a WAL file: an 8-byte header with the length and padding size, the record,
// and its padding (server/storage/wal/encoder.go, encodeFrameSize).
type frame struct {
	off, end int64
	kind     int64
	crc      uint32 // the stored running checksum of all data up to and including this record
	data     []byte
}

// Errors returned by parseFrame. errEnd is the normal end of a segment: either the end of the file
// or the zeros of preallocated space.
var (
	errEnd     = i18n.Errorf("end of the segment")
	errOverrun = i18n.Errorf("the record is longer than the rest of the file")
	errRecord  = i18n.Errorf("the record cannot be decoded")
)

// parseFrame parses the frame at off. If it returns errRecord, the frame's off and end are still set.
func parseFrame(buf []byte, off int64) (frame, error) {
	f := frame{off: off}
	rest := int64(len(buf)) - off
	if rest <= 0 {
		return f, errEnd
	}
	if rest < 8 {
		return f, errOverrun
	}
	head := binary.LittleEndian.Uint64(buf[off:])
	if head == 0 {
		return f, errEnd
	}
	size := int64(head &^ (0xff << 56))
	var pad int64
	if int64(head) < 0 {
		pad = int64(head>>56) & 7
	}
	if size > rest-8-pad {
		return f, errOverrun
	}
	f.end = off + 8 + size + pad
	kind, crc, data, ok := wireRecord(buf[off+8 : off+8+size])
	if !ok {
		return f, errRecord
	}
	f.kind, f.crc, f.data = kind, crc, data
	if f.kind < etcdwal.MetadataType || f.kind > etcdwal.SnapshotType {
		return f, errRecord
	}
	return f, nil
}

// errTooLong means that a WAL file or one of its entries is larger than etcd could have written.
var errTooLong = i18n.Errorf("the file is larger than any WAL file that etcd writes")

// hasValidType reports whether f's type is consistent with its position and contents. second says
// whether f is the second record in its file.
//
// The checksum does not cover the type, and the messages are similar enough to decode as each other.
// An entry mislabeled as a HardState would be lost silently, and a HardState mislabeled as an entry
// would overwrite one. The rules are:
//   - Each file starts with a checksum record and then a metadata record, and neither appears
//     anywhere else (server/storage/wal/wal.go, Create and cut).
//   - A configuration change entry has data.
//   - A HardState has a term, and no fields other than its three numbers.
func hasValidType(f frame, second bool) bool {
	switch f.kind {
	case etcdwal.CrcType:
		return f.off == 0 && len(f.data) == 0
	case etcdwal.MetadataType:
		return second
	case etcdwal.EntryType:
		e, _, _, err := wireEntry(f.data)
		return f.off > 0 && !second && err == nil && (e.kind == raftpb.EntryNormal ||
			len(e.data) > 0 && (e.kind == raftpb.EntryConfChange || e.kind == raftpb.EntryConfChangeV2))
	case etcdwal.StateType:
		return f.off > 0 && !second && isHardState(f.data)
	}
	return f.off > 0 && !second
}

// isHardState reports whether b is a raftpb.HardState with a term.
func isHardState(b []byte) bool {
	term := uint64(0)
	for len(b) > 0 {
		f, rest, ok := nextField(b)
		if !ok || !f.varint || f.id > 3 {
			return false
		}
		if f.id == 1 {
			term = f.number
		}
		b = rest
	}
	return term > 0
}

// crcChain is the running checksum of a WAL. While it is not known, as at the start of the oldest
// remaining file, the next record's checksum is trusted.
type crcChain struct {
	sum   uint32
	known bool
}

// accepts reports whether f continues the chain, and if so advances it.
func (c *crcChain) accepts(f frame) bool {
	if f.kind == etcdwal.CrcType {
		if c.known && c.sum != f.crc {
			return false
		}
		c.sum, c.known = f.crc, true
		return true
	}
	if c.known && crc32.Update(c.sum, castagnoli, f.data) != f.crc {
		return false
	}
	c.sum, c.known = f.crc, true
	return true
}

// sector is the smallest unit in which a disk writes or loses data.
const sector = 512

// isTorn reports whether f was only partly written. Like etcd, it assumes so if one of the frame's
// sectors is all zeros (server/storage/wal/decoder.go, isTornEntry).
func isTorn(buf []byte, f frame) bool {
	for at := f.off + 8; at < f.end; {
		to := min(at-at%sector+sector, f.end)
		if allZero(buf[at:to]) {
			return true
		}
		at = to
	}
	return false
}

// allZero reports whether b contains only zeros.
func allZero(b []byte) bool {
	return len(b) == 0 || (b[0] == 0 && bytes.Equal(b[1:], b[:len(b)-1]))
}

// resync finds the next offset after the damaged frame bad where valid records resume, and returns
// it with the checksum chain at that point. bad.end is 0 if even the frame's length is invalid.
//
// An offset is accepted if its record continues the checksum stored in the damaged record, or if two
// consecutive records continue each other. In the second case the first record only supplies the
// checksum and is skipped.
func resync(buf []byte, bad frame) (int64, crcChain, bool) {
	if bad.end > bad.off && bad.crc != 0 {
		c := crcChain{bad.crc, true}
		if f, err := parseFrame(buf, bad.end); err == nil && f.kind != etcdwal.CrcType && c.accepts(f) {
			return f.off, crcChain{bad.crc, true}, true
		}
	}
	for off := bad.off + 8; off+16 <= int64(len(buf)); off += 8 {
		if !looksLikeFrame(buf[off:]) {
			continue
		}
		f, err := parseFrame(buf, off)
		if err != nil || f.kind == etcdwal.CrcType {
			continue
		}
		next, err := parseFrame(buf, f.end)
		c := crcChain{f.crc, true}
		if err == nil && len(next.data) > 0 && c.accepts(next) {
			return next.off, crcChain{f.crc, true}, true
		}
	}
	return 0, crcChain{}, false
}

// looksLikeFrame is a cheap test for the start of a frame: a nonzero length below 1 GiB, followed
// by the protobuf tag of the record type and one of its five values.
func looksLikeFrame(b []byte) bool {
	return b[3] < 0x40 && b[4]|b[5]|b[6] == 0 && (b[7] == 0 || (b[7] >= 0x81 && b[7] <= 0x87)) &&
		b[8] == 0x08 && b[9] >= byte(etcdwal.MetadataType) && b[9] <= byte(etcdwal.SnapshotType) && b[0]|b[1]|b[2] != 0
}

// wireEntry parses a raftpb.Entry without copying (raft/v3/raftpb/raft.proto).
func wireEntry(b []byte) (e rawEntry, index, term uint64, err error) {
	for len(b) > 0 {
		f, rest, ok := nextField(b)
		if !ok {
			return e, 0, 0, errWire
		}
		b = rest
		switch {
		case f.id == 1 && f.varint:
			e.kind = raftpb.EntryType(f.number)
		case f.id == 2 && f.varint:
			term = f.number
		case f.id == 3 && f.varint:
			index = f.number
		case f.id == 4 && f.bytes:
			e.data = f.data
		}
	}
	return e, index, term, nil
}

// wireRecord parses a walpb.Record without copying (server/storage/wal/walpb/record.proto). ok is
// false if it is invalid or has no type.
func wireRecord(b []byte) (kind int64, crc uint32, data []byte, ok bool) {
	for len(b) > 0 {
		f, rest, fine := nextField(b)
		if !fine {
			return 0, 0, nil, false
		}
		b = rest
		switch {
		case f.id == 1 && f.varint:
			kind, ok = int64(f.number), true
		case f.id == 2 && f.varint:
			crc = uint32(f.number)
		case f.id == 3 && f.bytes:
			data = f.data
		}
	}
	return kind, crc, data, ok
}
