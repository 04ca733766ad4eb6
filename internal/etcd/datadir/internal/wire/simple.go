package wire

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

// Request is the one operation field that is set in an InternalRaftRequest, still encoded.
type Request struct {
	Field protowire.Number
	Body  []byte
}

// ParseRequest extracts the put, delete or transaction from an encoded request. isSimple is false for
// any other request, and for one with unexpected fields.
func ParseRequest(b []byte) (r Request, isSimple bool) {
	for len(b) > 0 {
		field, typ, n := protowire.ConsumeTag(b)
		if n < 0 {
			return r, false
		}
		b = b[n:]
		switch {
		case field == fieldID && typ == protowire.VarintType, field == fieldHeader && typ == protowire.BytesType:
			if n = protowire.ConsumeFieldValue(field, typ, b); n < 0 {
				return r, false
			}
		case (field == FieldPut || field == FieldDeleteRange || field == FieldTxn) && typ == protowire.BytesType && r.Field == 0:
			var body []byte
			if body, n = protowire.ConsumeBytes(b); n < 0 {
				return r, false
			}
			r = Request{field, body}
		default:
			return r, false
		}
		b = b[n:]
	}
	return r, r.Field != 0
}

// Put is a put that does not depend on the key's previous value or lease.
type Put struct {
	Key, Value []byte
	Lease      int64
}

// ParsePut parses a put. ok is false if it has no key, or keeps the previous value or lease.
func ParsePut(b []byte) (p Put, ok bool) {
	for len(b) > 0 {
		var f Field
		if f, b, ok = NextField(b); !ok {
			return p, false
		}
		switch {
		case f.ID == putKey && f.Bytes:
			p.Key = f.Data
		case f.ID == putValue && f.Bytes:
			p.Value = f.Data
		case f.ID == putLease && f.Varint:
			p.Lease = int64(f.Number)
		case f.ID == putPrevKV && f.Varint: // affects only the response
		default:
			return p, false // ignore_value, ignore_lease
		}
	}
	return p, len(p.Key) > 0
}

// ParseDelete returns the key of a single-key delete. ok is false for a range delete.
func ParseDelete(b []byte) (key []byte, ok bool) {
	for len(b) > 0 {
		var f Field
		if f, b, ok = NextField(b); !ok {
			return nil, false
		}
		switch {
		case f.ID == deleteKey && f.Bytes:
			key = f.Data
		case f.ID == deleteEnd && f.Bytes && len(f.Data) == 0:
		case f.ID == deletePrevKV && f.Varint:
		default:
			return nil, false
		}
	}
	return key, len(key) > 0
}

// Txn holds the parts of a transaction. Its slices are reused between transactions.
type Txn struct {
	Compares, Success, Failure [][]byte
	Ops                        []Op
}

// Op is one write in a transaction.
type Op struct {
	Put    Put
	Delete bool
}

// Parse splits a transaction into its parts, and empties Ops. It reports false for unexpected fields.
func (t *Txn) Parse(b []byte) bool {
	t.Compares, t.Success, t.Failure, t.Ops = t.Compares[:0], t.Success[:0], t.Failure[:0], t.Ops[:0]
	for len(b) > 0 {
		f, rest, ok := NextField(b)
		if !ok || !f.Bytes {
			return false
		}
		b = rest
		switch f.ID {
		case txnCompare:
			t.Compares = append(t.Compares, f.Data)
		case txnSuccess:
			t.Success = append(t.Success, f.Data)
		case txnFailure:
			t.Failure = append(t.Failure, f.Data)
		default:
			return false
		}
	}
	return true
}

// AddOp parses one operation and reports whether it is supported. Reads of the current revision are
// skipped.
func (t *Txn) AddOp(b []byte) bool {
	f, rest, ok := NextField(b)
	if !ok || !f.Bytes || len(rest) > 0 {
		return false
	}
	switch f.ID {
	case opRange:
		return readsCurrentRevision(f.Data)
	case opPut:
		p, ok := ParsePut(f.Data)
		t.Ops = append(t.Ops, Op{Put: p})
		return ok
	case opDeleteRange:
		key, ok := ParseDelete(f.Data)
		t.Ops = append(t.Ops, Op{Put: Put{Key: key}, Delete: true})
		return ok
	}
	return false
}

// readsCurrentRevision reports whether a range request has no explicit revision. An explicit one
// could make the transaction fail.
func readsCurrentRevision(b []byte) bool {
	for len(b) > 0 {
		f, rest, ok := NextField(b)
		if !ok || f.ID == rangeRevision {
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
	wantField := protowire.Number(0)
	for len(b) > 0 {
		var f Field
		if f, b, ok = NextField(b); !ok {
			return c, false
		}
		switch {
		case f.ID == compareResult && f.Varint:
			c.Result = etcdserverpb.Compare_CompareResult(f.Number)
		case f.ID == compareTarget && f.Varint:
			c.Target = etcdserverpb.Compare_CompareTarget(f.Number)
		case f.ID == compareKey && f.Bytes:
			c.Key = f.Data
		case f.Varint && f.ID >= compareVersion && f.ID <= compareLease && wantField == 0:
			wantField, c.Want = f.ID, int64(f.Number)
		default:
			return c, false
		}
	}
	// The numbers' fields are in the order of the targets, starting with VERSION.
	return c, len(c.Key) > 0 && (wantField == 0 || wantField == compareVersion+protowire.Number(c.Target))
}

// EachKey calls visit for each key that a request compares or writes. It understands the same
// requests as ParseRequest.
func EachKey(data []byte, visit func(key []byte)) {
	r, isSimple := ParseRequest(data)
	if !isSimple {
		return
	}
	put := func(b []byte) {
		if p, ok := ParsePut(b); ok {
			visit(p.Key)
		}
	}
	remove := func(b []byte) {
		if key, ok := ParseDelete(b); ok {
			visit(key)
		}
	}
	switch r.Field {
	case FieldPut:
		put(r.Body)
	case FieldDeleteRange:
		remove(r.Body)
	case FieldTxn:
		_ = eachField(r.Body, func(part protowire.Number, b []byte) {
			_ = eachField(b, func(field protowire.Number, inner []byte) {
				switch {
				case part == txnCompare && field == compareKey:
					visit(inner)
				case part != txnCompare && field == opPut:
					put(inner)
				case part != txnCompare && field == opDeleteRange:
					remove(inner)
				}
			})
		})
	}
}
