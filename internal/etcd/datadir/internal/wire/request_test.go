package wire

import (
	"testing"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/proto"
)

func TestRevokedLease(t *testing.T) {
	for want, request := range map[int64]*etcdserverpb.InternalRaftRequest{
		7: {LeaseRevoke: &etcdserverpb.LeaseRevokeRequest{ID: 7}},
		0: {LeaseGrant: &etcdserverpb.LeaseGrantRequest{ID: 7}},
	} {
		if b, err := proto.Marshal(request); err != nil || RevokedLease(b) != want {
			t.Errorf("revokedLease(%v) = %d, %v; want %d", request, RevokedLease(b), err, want)
		}
	}
}
