package datadir_test

import (
	"path/filepath"
	"testing"

	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/protobuf/proto"
)

// revisionForecast checks that the predicted number of revisions matches what replaying the WAL
// creates, even if most entries change nothing.
func (c crashed) revisionForecast(t *testing.T) {
	request := func(r *etcdserverpb.InternalRaftRequest) []byte {
		r.Header = &etcdserverpb.RequestHeader{ID: 7}
		return must(proto.Marshal(r))(t)
	}
	put := func(key string) *etcdserverpb.PutRequest {
		return &etcdserverpb.PutRequest{Key: []byte(key), Value: []byte("new")}
	}
	txn := func(guard clientv3.Cmp, key string) []byte {
		return request(&etcdserverpb.InternalRaftRequest{Txn: &etcdserverpb.TxnRequest{Compare: []*etcdserverpb.Compare{guard.GetCompare()},
			Success: []*etcdserverpb.RequestOp{{Request: &etcdserverpb.RequestOp_RequestPut{RequestPut: put(key)}}}}})
	}
	remove := func(key, end string) []byte {
		return request(&etcdserverpb.InternalRaftRequest{DeleteRange: &etcdserverpb.DeleteRangeRequest{Key: []byte(key), RangeEnd: []byte(end)}})
	}
	before := must(datadir.Inspect(t.Context(), c.dir, ""))(t)
	if db, log := before.DB.Value, before.Log.Value; db.Revision+log.RevisionsBeyondDB != c.live.Revision || log.RevisionsBeyondDB == 0 {
		t.Errorf("got revision %d plus %d predicted, want a total of %d", db.Revision, log.RevisionsBeyondDB, c.live.Revision)
	}
	for name, x := range map[string]struct {
		data  [][]byte
		made  int64
		exact bool
	}{
		"guards that do not hold":     {[][]byte{txn(clientv3.Compare(clientv3.ModRevision("leased"), "=", 1<<40), "a"), txn(clientv3.Compare(clientv3.CreateRevision("leased"), "=", 0), "a")}, 0, true},
		"guards that hold":            {[][]byte{txn(clientv3.Compare(clientv3.ModRevision("never"), "=", 0), "never"), txn(clientv3.Compare(clientv3.ModRevision("never"), "=", 0), "never"), txn(clientv3.Compare(clientv3.CreateRevision("leased"), ">", 0), "b")}, 2, true},
		"deletions":                   {[][]byte{remove("never", ""), remove("leased", ""), remove("leased", "")}, 1, true},
		"a lease with keys":           {[][]byte{request(&etcdserverpb.InternalRaftRequest{LeaseRevoke: &etcdserverpb.LeaseRevokeRequest{ID: int64(c.last)}})}, 1, true},
		"an unknown lease":            {[][]byte{request(&etcdserverpb.InternalRaftRequest{LeaseRevoke: &etcdserverpb.LeaseRevokeRequest{ID: 4711}})}, 0, true},
		"a range, which may be empty": {[][]byte{remove("never", "never1")}, 0, false},
	} {
		t.Run(name, func(t *testing.T) {
			dir := c.copy(t, c.dir)
			appendEntries(t, dir, x.data...)
			d := must(datadir.Inspect(t.Context(), dir, ""))(t)
			predicted := d.DB.Value.Revision + d.Log.Value.RevisionsBeyondDB
			r := must(datadir.Salvage(t.Context(), source(dir), filepath.Join(t.TempDir(), "i"), nil))(t)
			if made := r.Revision - c.live.Revision; made != x.made || x.exact && predicted != r.Revision || predicted < r.Revision {
				t.Errorf("predicted revision %d; the replay reached %d, with %d new revisions, want %d", predicted, r.Revision, made, x.made)
			}
		})
	}
}
