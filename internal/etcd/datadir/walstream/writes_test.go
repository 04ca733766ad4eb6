package walstream

import (
	"reflect"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/proto"
)

func TestSingleWritesAgreeWithTheFullDecoder(t *testing.T) {
	key, other := []byte("a"), []byte("b")
	put := &pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: &pb.PutRequest{Key: key, Value: []byte("v"), Lease: 5}}}
	get := &pb.RequestOp{Request: &pb.RequestOp_RequestRange{RequestRange: &pb.RangeRequest{Key: key}}}
	remove := func(end []byte) *pb.RequestOp {
		return &pb.RequestOp{Request: &pb.RequestOp_RequestDeleteRange{RequestDeleteRange: &pb.DeleteRangeRequest{Key: key, RangeEnd: end}}}
	}
	modified := func(key []byte, result pb.Compare_CompareResult, revision int64) *pb.Compare {
		return &pb.Compare{Key: key, Target: pb.Compare_MOD, Result: result, TargetUnion: &pb.Compare_ModRevision{ModRevision: revision}}
	}
	txn := func(c *pb.Compare, ops ...*pb.RequestOp) *pb.InternalRaftRequest {
		return &pb.InternalRaftRequest{Txn: &pb.TxnRequest{Compare: []*pb.Compare{c}, Success: ops, Failure: []*pb.RequestOp{get}}}
	}
	guard := modified(key, pb.Compare_EQUAL, 7)
	for name, c := range map[string]struct {
		request  *pb.InternalRaftRequest
		isSingle bool
	}{
		"a put":              {&pb.InternalRaftRequest{Put: put.GetRequestPut()}, true},
		"a creation":         {txn(modified(key, pb.Compare_EQUAL, 0), put), true},
		"an update":          {txn(guard, put), true},
		"a deletion":         {txn(guard, remove(nil)), true},
		"a deleted range":    {txn(guard, remove(other)), false},
		"a read":             {txn(guard, get), false},
		"two writes":         {txn(guard, put, remove(nil)), false},
		"another key":        {txn(modified(other, pb.Compare_EQUAL, 7), put), false},
		"another comparison": {txn(modified(key, pb.Compare_LESS, 7), put), false},
		"another target":     {txn(&pb.Compare{Key: key, TargetUnion: &pb.Compare_Version{Version: 7}}, put), false},
		"a compaction":       {&pb.InternalRaftRequest{Compaction: &pb.CompactionRequest{Revision: 7}}, false},
	} {
		c.request.Header = &pb.RequestHeader{ID: 1}
		data, err := proto.Marshal(c.request)
		if err != nil {
			t.Fatal(err)
		}
		_, isSingle := singleWrite(data)
		if got, want := (Entry{Data: data}).Writes(), anyWrites(data); isSingle != c.isSingle || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got %+v (single: %t), want %+v", name, got, isSingle, want)
		}
	}
}
