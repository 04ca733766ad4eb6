package wire

import (
	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// Kind classifies a WAL entry.
type Kind int

// The kinds of entries.
const (
	KindRequest Kind = iota
	KindEmpty
	KindMembership
	KindV2
)

// Unmarshal decodes and classifies a request. It returns a nil request for the v2 API. etcd 3.5
// and earlier treat anything undecodable as a v2 request (server/etcdserver/server.go,
// applyEntryNormal). Here isV2 identifies those, and any other decoding failure is an error, because
// skipping it could silently lose a write.
func Unmarshal(data []byte) (*etcdserverpb.InternalRaftRequest, Kind, error) {
	req := &etcdserverpb.InternalRaftRequest{}
	if isV2(data) {
		return nil, KindV2, nil
	}
	if err := proto.Unmarshal(data, req); err != nil {
		return nil, KindRequest, i18n.Errorf("the request cannot be decoded: %w", err)
	}
	k, err := classify(req)
	return req, k, err
}

// classify returns the kind of a request. It fails if the request has no operation that the linked
// etcd packages know, which means that a newer etcd wrote it.
func classify(req *etcdserverpb.InternalRaftRequest) (Kind, error) {
	if req.ClusterMemberAttrSet != nil || req.DowngradeInfoSet != nil || req.DowngradeVersionTest != nil {
		return KindMembership, nil
	}
	known := false
	req.ProtoReflect().Range(func(f protoreflect.FieldDescriptor, _ protoreflect.Value) bool {
		known = known || (f.Name() != "header" && f.Name() != "ID")
		return !known
	})
	if known {
		return KindRequest, nil
	}
	return KindRequest, i18n.Errorf("unknown request type: it was written by a newer etcd than this version of Salvor supports")
}

// The fields of etcdserverpb.InternalRaftRequest that can create a revision
// (api/etcdserverpb/raft_internal.proto), and those of a transaction.
const (
	fieldV2          = 2
	FieldPut         = 4
	FieldDeleteRange = 5
	FieldTxn         = 6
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
		f, rest, ok := NextField(b)
		if !ok {
			return false
		}
		if f.ID == fieldV2 && f.Bytes {
			return true
		}
		b = rest
	}
	return false
}

// V2Put returns the key and value of a bare v2 PUT request, and empty strings for any other request.
func V2Put(b []byte) (key, value string) {
	const method, path, val = 2, 3, 4
	var fields [val + 1][]byte
	err := eachField(b, func(field protowire.Number, data []byte) {
		if method <= field && field <= val {
			fields[field] = data
		}
	})
	if err != nil || string(fields[method]) != "PUT" {
		return "", ""
	}
	return string(fields[path]), string(fields[val])
}

// Writes reports whether a request may create a revision. It returns false if b cannot be
// decoded.
func Writes(b []byte) bool {
	writes, v2 := false, false
	err := eachField(b, func(field protowire.Number, data []byte) {
		switch field {
		case fieldV2:
			v2 = true
		case FieldPut, FieldDeleteRange, fieldLeaseRevoke:
			writes = true
		case FieldTxn:
			writes = writes || txnWrites(data, 0)
		}
	})
	return writes && !v2 && err == nil
}

// RevokesLease reports whether a request revokes a lease.
func RevokesLease(b []byte) bool {
	revokes, v2 := false, false
	err := eachField(b, func(field protowire.Number, _ []byte) {
		revokes, v2 = revokes || field == fieldLeaseRevoke, v2 || field == fieldV2
	})
	return revokes && !v2 && err == nil
}

// RevokedLease returns the lease that a request revokes, or 0.
func RevokedLease(data []byte) int64 {
	req := &etcdserverpb.InternalRaftRequest{}
	if proto.Unmarshal(data, req) != nil || req.LeaseRevoke == nil {
		return 0
	}
	return req.LeaseRevoke.ID
}

// txnWrites reports whether either branch of an encoded transaction has a put or a delete.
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
