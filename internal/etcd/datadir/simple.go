package datadir

import (
	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/encoding/protowire"
)

// Protobuf field numbers of simple requests, in addition to those in request.go
// (api/etcdserverpb/raft_internal.proto and rpc.proto).
const (
	fieldID     = 1
	fieldHeader = 100

	putKey, putValue, putLease, putPrevKV = 1, 2, 3, 4
	deleteKey, deleteEnd, deletePrevKV    = 1, 2, 3
	txnCompare                            = 1
	opRange                               = 1
	rangeRevision                         = 4

	compareResult, compareTarget, compareKey = 1, 2, 3
	compareVersion, compareLease             = 4, 8
)

// rawRequest is the one operation field that is set in an InternalRaftRequest, still encoded.
type rawRequest struct {
	field protowire.Number
	body  []byte
}

// parseRequest extracts the put, delete or transaction from an encoded request. plain is false for
// any other request, and for one with unexpected fields.
func parseRequest(b []byte) (r rawRequest, plain bool) {
	for len(b) > 0 {
		field, wire, n := protowire.ConsumeTag(b)
		if n < 0 {
			return r, false
		}
		b = b[n:]
		switch {
		case field == fieldID && wire == protowire.VarintType, field == fieldHeader && wire == protowire.BytesType:
			if n = protowire.ConsumeFieldValue(field, wire, b); n < 0 {
				return r, false
			}
		case (field == fieldPut || field == fieldDeleteRange || field == fieldTxn) && wire == protowire.BytesType && r.field == 0:
			var body []byte
			if body, n = protowire.ConsumeBytes(b); n < 0 {
				return r, false
			}
			r = rawRequest{field, body}
		default:
			return r, false
		}
		b = b[n:]
	}
	return r, r.field != 0
}

// putParts is a put that does not depend on the key's previous value or lease.
type putParts struct {
	key, value []byte
	lease      int64
}

func parsePut(b []byte) (p putParts, ok bool) {
	for len(b) > 0 {
		var f wireField
		if f, b, ok = nextField(b); !ok {
			return p, false
		}
		switch {
		case f.id == putKey && f.bytes:
			p.key = f.data
		case f.id == putValue && f.bytes:
			p.value = f.data
		case f.id == putLease && f.varint:
			p.lease = int64(f.number)
		case f.id == putPrevKV && f.varint: // affects only the response
		default:
			return p, false // ignore_value, ignore_lease
		}
	}
	return p, len(p.key) > 0
}

// parseDelete returns the key of a single-key delete. ok is false for a range delete.
func parseDelete(b []byte) (key []byte, ok bool) {
	for len(b) > 0 {
		var f wireField
		if f, b, ok = nextField(b); !ok {
			return nil, false
		}
		switch {
		case f.id == deleteKey && f.bytes:
			key = f.data
		case f.id == deleteEnd && f.bytes && len(f.data) == 0:
		case f.id == deletePrevKV && f.varint:
		default:
			return nil, false
		}
	}
	return key, len(key) > 0
}

// txnParts holds the parts of a transaction. Its slices are reused between transactions.
type txnParts struct {
	compares, success, failure [][]byte
	ops                        []txnOp
}

// txnOp is one write in a transaction.
type txnOp struct {
	put    putParts
	remove bool
}

// Parse splits a transaction into its parts, and empties Ops. It reports false for unexpected fields.
func (t *txnParts) Parse(b []byte) bool {
	t.compares, t.success, t.failure, t.ops = t.compares[:0], t.success[:0], t.failure[:0], t.ops[:0]
	for len(b) > 0 {
		f, rest, ok := nextField(b)
		if !ok || !f.bytes {
			return false
		}
		b = rest
		switch f.id {
		case txnCompare:
			t.compares = append(t.compares, f.data)
		case txnSuccess:
			t.success = append(t.success, f.data)
		case txnFailure:
			t.failure = append(t.failure, f.data)
		default:
			return false
		}
	}
	return true
}

// addOp parses one operation and reports whether it is supported. Reads of the current revision are
// skipped.
func (t *txnParts) addOp(b []byte) bool {
	f, rest, ok := nextField(b)
	if !ok || !f.bytes || len(rest) > 0 {
		return false
	}
	switch f.id {
	case opRange:
		return readsCurrentRevision(f.data)
	case opPut:
		p, ok := parsePut(f.data)
		t.ops = append(t.ops, txnOp{put: p})
		return ok
	case opDeleteRange:
		key, ok := parseDelete(f.data)
		t.ops = append(t.ops, txnOp{put: putParts{key: key}, remove: true})
		return ok
	}
	return false
}

// readsCurrentRevision reports whether a range request has no explicit revision. An explicit one
// could make the transaction fail.
func readsCurrentRevision(b []byte) bool {
	for len(b) > 0 {
		f, rest, ok := nextField(b)
		if !ok || f.id == rangeRevision {
			return false
		}
		b = rest
	}
	return true
}

// Compare is a transaction's comparison of one key's version, revision or lease with Want.
type Compare struct {
	Key    []byte
	Target etcdserverpb.Compare_CompareTarget
	Result etcdserverpb.Compare_CompareResult
	Want   int64
}

// ParseCompare parses a comparison. ok is false if it has a value or a range, has no key, or has a
// number that does not belong to its target.
func ParseCompare(b []byte) (c Compare, ok bool) {
	union := protowire.Number(0)
	for len(b) > 0 {
		var f wireField
		if f, b, ok = nextField(b); !ok {
			return c, false
		}
		switch {
		case f.id == compareResult && f.varint:
			c.Result = etcdserverpb.Compare_CompareResult(f.number)
		case f.id == compareTarget && f.varint:
			c.Target = etcdserverpb.Compare_CompareTarget(f.number)
		case f.id == compareKey && f.bytes:
			c.Key = f.data
		case f.varint && f.id >= compareVersion && f.id <= compareLease && union == 0:
			union, c.Want = f.id, int64(f.number)
		default:
			return c, false
		}
	}
	// The numbers' fields are in the order of the targets, starting with VERSION.
	return c, len(c.Key) > 0 && (union == 0 || union == compareVersion+protowire.Number(c.Target))
}

// eachRequestKey calls name for each key that a request compares or writes. It understands the same
// requests as ParseRequest.
func eachRequestKey(data []byte, name func(key []byte)) {
	r, plain := parseRequest(data)
	if !plain {
		return
	}
	put := func(b []byte) {
		if p, ok := parsePut(b); ok {
			name(p.key)
		}
	}
	remove := func(b []byte) {
		if key, ok := parseDelete(b); ok {
			name(key)
		}
	}
	switch r.field {
	case fieldPut:
		put(r.body)
	case fieldDeleteRange:
		remove(r.body)
	case fieldTxn:
		_ = eachField(r.body, func(part protowire.Number, b []byte) {
			_ = eachField(b, func(field protowire.Number, inner []byte) {
				switch {
				case part == txnCompare && field == compareKey:
					name(inner)
				case part != txnCompare && field == opPut:
					put(inner)
				case part != txnCompare && field == opDeleteRange:
					remove(inner)
				}
			})
		})
	}
}
