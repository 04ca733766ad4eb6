package cli

import (
	"context"
	"path/filepath"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
)

// agentPrefix is where agents keep their leases and alerts. A running agent can write there at any time.
const agentPrefix = "/salvor/"

// restoredRevision restores a point in time and returns its revision.
func (s *shippingFixture) restoredRevision(moment string, flags ...string) int64 {
	s.t.Helper()
	var r datadir.Restored
	s.document(exit.OK, &r, append([]string{"snapshot", "restore", "vault:" + moment, "--bump-revision", "0", "--data-dir", filepath.Join(s.t.TempDir(), "etcd")}, flags...)...)
	return r.Revision
}

// wantRestoredRevision restores a point in time and checks its revision.
func (s *shippingFixture) wantRestoredRevision(moment string, want int64, flags ...string) {
	s.t.Helper()
	if got := s.restoredRevision(moment, flags...); got != want {
		s.t.Errorf("%s has revision %d, want %d", moment, got, want)
	}
}

// wantSameData checks that two revisions of the running cluster differ only in the agents' keys.
func (s *shippingFixture) wantSameData(got, want int64) {
	s.t.Helper()
	for _, kv := range s.changesBetween(min(got, want), max(got, want)) {
		if !strings.HasPrefix(string(kv.Key), agentPrefix) {
			s.t.Errorf("got revision %d, want the data of %d: revision %d changed %q", got, want, kv.ModRevision, kv.Key)
		}
	}
}

// changesBetween returns the writes and deletions after revision from, up to and including revision to.
func (s *shippingFixture) changesBetween(from, to int64) (changes []*mvccpb.KeyValue) {
	s.t.Helper()
	if from == to {
		return nil
	}
	ctx, cancel := context.WithTimeout(s.t.Context(), time.Minute)
	defer cancel()
	for r := range s.client.Watch(ctx, "", clientv3.WithPrefix(), clientv3.WithRev(from+1)) {
		check(s.t, r.Err())
		reached := false
		for _, e := range r.Events {
			if e.Kv.ModRevision <= to {
				changes = append(changes, e.Kv)
			}
			reached = e.Kv.ModRevision >= to
		}
		if reached {
			return changes
		}
	}
	s.t.Fatalf("the cluster has no revision %d", to)
	return nil
}

// revisionOfChange returns the first revision between from and to that changed a key.
func (s *shippingFixture) revisionOfChange(key string, from, to int64) int64 {
	s.t.Helper()
	for _, kv := range s.changesBetween(from, to) {
		if string(kv.Key) == key {
			return kv.ModRevision
		}
	}
	s.t.Fatalf("%s did not change between revisions %d and %d", key, from, to)
	return 0
}
