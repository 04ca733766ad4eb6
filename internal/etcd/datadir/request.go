package datadir

import (
	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// entryKind classifies an entry for the report.
type entryKind int

const (
	kindRequest entryKind = iota
	kindEmpty
	kindMembership
	kindV2
)

// unmarshalRequest decodes and classifies a request. It returns a nil request for the v2 API. etcd 3.5
// and earlier treat anything undecodable as a v2 request (server/etcdserver/server.go,
// applyEntryNormal). Here isV2 identifies those, and any other decoding failure is an error, because
// skipping it could silently lose a write.
func unmarshalRequest(data []byte) (*etcdserverpb.InternalRaftRequest, entryKind, error) {
	req := &etcdserverpb.InternalRaftRequest{}
	if isV2(data) {
		return nil, kindV2, nil
	}
	if err := proto.Unmarshal(data, req); err != nil {
		return nil, kindRequest, i18n.Errorf("the request cannot be decoded: %w", err)
	}
	k, err := classify(req)
	return req, k, err
}

// classify returns the kind of a request. It fails if the request has no operation that the linked
// etcd packages know, which means that a newer etcd wrote it.
func classify(req *etcdserverpb.InternalRaftRequest) (entryKind, error) {
	if req.ClusterMemberAttrSet != nil || req.DowngradeInfoSet != nil || req.DowngradeVersionTest != nil {
		return kindMembership, nil
	}
	known := false
	req.ProtoReflect().Range(func(f protoreflect.FieldDescriptor, _ protoreflect.Value) bool {
		known = known || (f.Name() != "header" && f.Name() != "ID")
		return !known
	})
	if known {
		return kindRequest, nil
	}
	return kindRequest, i18n.Errorf("unknown request type: it was written by a newer etcd than this version of Salvor supports")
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

// revokedLease returns the lease that a request revokes, or 0.
func revokedLease(data []byte) int64 {
	req := &etcdserverpb.InternalRaftRequest{}
	if proto.Unmarshal(data, req) != nil || req.LeaseRevoke == nil {
		return 0
	}
	return req.LeaseRevoke.ID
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
