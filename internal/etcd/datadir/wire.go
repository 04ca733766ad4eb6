package datadir

import (
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

var errWire = i18n.Errorf("the message cannot be decoded")

// wireField is one field of a protobuf message, parsed without copying.
type wireField struct {
	id     protowire.Number
	number uint64
	data   []byte
	// bytes and varint give the wire type. Both are false for other types.
	bytes, varint bool
}

// nextField parses the first field of b, which must not be empty, and returns the remaining bytes.
// ok is false if b is not valid protobuf.
func nextField(b []byte) (f wireField, rest []byte, ok bool) {
	id, wire, n := protowire.ConsumeTag(b)
	if n < 0 {
		return f, nil, false
	}
	b = b[n:]
	f.id = id
	switch wire {
	case protowire.VarintType:
		f.varint = true
		f.number, n = protowire.ConsumeVarint(b)
	case protowire.BytesType:
		f.bytes = true
		f.data, n = protowire.ConsumeBytes(b)
	default:
		n = protowire.ConsumeFieldValue(id, wire, b)
	}
	if n < 0 {
		return f, nil, false
	}
	return f, b[n:], true
}

// eachField calls visit for each length-delimited field of a protobuf message.
func eachField(b []byte, visit func(field protowire.Number, data []byte)) error {
	for len(b) > 0 {
		f, rest, ok := nextField(b)
		if !ok {
			return errWire
		}
		b = rest
		if f.bytes {
			visit(f.id, f.data)
		}
	}
	return nil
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

// The fields of etcdserverpb.InternalRaftRequest that can create a revision
// (api/etcdserverpb/raft_internal.proto), and those of a transaction.
const (
	fieldV2          = 2
	fieldPut         = 4
	fieldDeleteRange = 5
	fieldTxn         = 6
	fieldLeaseRevoke = 9
	txnSuccess       = 2
	txnFailure       = 3
	opPut            = 2
	opDeleteRange    = 3
	opTxn            = 4
	maxNesting       = 64
)

// isV2 reports whether b is a request of etcd's v2 API. etcd 3.5 and earlier log those either as a
// bare Request (api/etcdserverpb/etcdserver.proto), whose field 2 is the method, such as "QGET", or
// in field 2 of an InternalRaftRequest, which newer versions reserve. Without this test they would
// decode as a put with an empty key. Every /health request to etcd 3.4, or to an etcd with
// --enable-v2, logs one.
func isV2(b []byte) bool {
	for len(b) > 0 {
		f, rest, ok := nextField(b)
		if !ok {
			return false
		}
		if f.id == fieldV2 && f.bytes {
			return true
		}
		b = rest
	}
	return false
}

// requestWrites reports whether a request may create a revision. It returns false if b cannot be
// decoded.
func requestWrites(b []byte) bool {
	writes, v2 := false, false
	err := eachField(b, func(field protowire.Number, data []byte) {
		switch field {
		case fieldV2:
			v2 = true
		case fieldPut, fieldDeleteRange, fieldLeaseRevoke:
			writes = true
		case fieldTxn:
			writes = writes || txnWrites(data, 0)
		}
	})
	return writes && !v2 && err == nil
}

// revokesLease reports whether a request revokes a lease.
func revokesLease(b []byte) bool {
	is, v2 := false, false
	err := eachField(b, func(field protowire.Number, _ []byte) {
		is, v2 = is || field == fieldLeaseRevoke, v2 || field == fieldV2
	})
	return is && !v2 && err == nil
}

func txnWrites(b []byte, depth int) bool {
	if depth > maxNesting {
		return true
	}
	writes := false
	_ = eachField(b, func(field protowire.Number, op []byte) {
		if field != txnSuccess && field != txnFailure {
			return
		}
		_ = eachField(op, func(field protowire.Number, data []byte) {
			switch field {
			case opPut, opDeleteRange:
				writes = true
			case opTxn:
				writes = writes || txnWrites(data, depth+1)
			}
		})
	})
	return writes
}
