package etcd_test

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	bolt "go.etcd.io/bbolt"
	"go.etcd.io/etcd/pkg/v3/traceutil"
	"go.etcd.io/etcd/server/v3/storage/mvcc"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/etcd"
	"github.com/salvor-project/salvor/test/wait"
)

// TestHistory reads puts and deletes back to the last compaction.
func TestHistory(t *testing.T) {
	t.Parallel()
	m := startCluster(t, 1)[0]
	kv := rawClient(t, m.Member)
	put := func(key, value string) {
		t.Helper()
		if _, err := kv.Put(t.Context(), key, value); err != nil {
			t.Fatal(err)
		}
	}
	remove := func(key string) {
		t.Helper()
		if _, err := kv.Delete(t.Context(), key); err != nil {
			t.Fatal(err)
		}
	}
	put("/r/old", "1")    // 2
	remove("/r/old")      // 3
	put("/r/a", "1")      // 4
	put("/r/a", "2")      // 5
	put("/r/b", "1")      // 6
	put("/elsewhere", "") // 7
	remove("/r/a")        // 8
	remove("/elsewhere")  // 9
	put("/r/a", "3")      // 10
	remove("/r/b")        // 11

	c := dial(t, m.Member)
	ctx := wait.Context(t)
	expect := func(since int64, want ...string) {
		t.Helper()
		var got []string
		reach, err := c.History(ctx, since, func(x etcd.Change) error {
			if x.Deleted {
				got = append(got, fmt.Sprintf("%s@%d deleted", x.Key, x.Revision))
			} else {
				got = append(got, fmt.Sprintf("%s@%d=%s (%d-%d)", x.Key, x.Revision, x.Value, x.Created, x.Modified))
			}
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
		if d := cmp.Diff(want, append(got, fmt.Sprint(reach))); d != "" {
			t.Errorf("since %d: %s", since, d)
		}
		if oldest, err := c.OldestRevision(ctx, 11); err != nil || since == 0 && oldest != reach.From || since == 12 && oldest != 1 {
			t.Errorf("since %d: got the oldest revision %d (%v), but the history has %v", since, oldest, err, reach)
		}
	}
	expect(10, "/r/a@10=3 (10-10)", "/r/b@11 deleted", "{10 11}")
	expect(12, "{12 11}")
	if err := c.Compact(ctx, 5); err != nil {
		t.Fatal(err)
	}
	expect(0, "/r/a@5=2 (4-5)", "/r/b@6=1 (6-6)", "/elsewhere@7= (7-7)", "/r/a@8 deleted", "/elsewhere@9 deleted",
		"/r/a@10=3 (10-10)", "/r/b@11 deleted", "{5 11}")
	if x, ok, err := c.At(ctx, "/r/a", 7); err != nil || !ok || string(x.Value) != "2" || x.Modified != 5 {
		t.Errorf("at revision 7: got %+v, %v, %v; want value 2 from revision 5", x, ok, err)
	}
	if _, ok, err := c.At(ctx, "/r/a", 9); err != nil || ok {
		t.Errorf("at revision 9: got found = %v, %v; want it deleted", ok, err)
	}
	if _, _, err := c.At(ctx, "/r/a", 4); !errors.Is(err, etcd.ErrCompacted) {
		t.Errorf("at a compacted revision: got %v, want ErrCompacted", err)
	}
	old, gone := etcd.KeyAt{Key: "/r/a", Revision: 7}, etcd.KeyAt{Key: "/r/a", Revision: 9}
	each, err := c.AtEach(ctx, []etcd.KeyAt{old, gone})
	want := map[etcd.KeyAt]etcd.Change{old: {Key: "/r/a", Revision: 5, Value: []byte("2"), Created: 4, Modified: 5}, gone: {}}
	if diff := cmp.Diff(want, each); err != nil || diff != "" {
		t.Errorf("at two revisions: %v (-want +got):\n%s", err, diff)
	}
	stop := errors.New("enough")
	if _, err := c.History(ctx, 0, func(etcd.Change) error { return stop }); !errors.Is(err, stop) {
		t.Errorf("got %v, want the callback's error", err)
	}
	if err := c.Compact(ctx, 11); err != nil {
		t.Fatal(err)
	}
	expect(0, "{11 11}")
	expect(11, "{11 11}")
}

// TestLongHistory reads more revisions than one round of parallel watches does. Each has two writes.
func TestLongHistory(t *testing.T) {
	t.Parallel()
	const revisions = 33_500
	m, ctx := startCluster(t, 1)[0], wait.Context(t)
	store := m.server.Server.KV()
	for range revisions {
		txn := store.Write(traceutil.TODO())
		txn.Put([]byte("a"), nil, 0)
		txn.Put([]byte("b"), nil, 0)
		txn.End()
	}
	c := dial(t, m.Member)
	for _, from := range []int64{2, 1500} {
		if err := c.Compact(ctx, from); err != nil {
			t.Fatal(err)
		}
		var n int64
		reach, err := c.History(ctx, 0, func(x etcd.Change) error {
			if key, revision := string("ab"[n%2]), from+n/2; x.Key != key || x.Revision != revision {
				return fmt.Errorf("got %s@%d, want %s@%d", x.Key, x.Revision, key, revision)
			}
			n++
			return nil
		})
		if want := (etcd.RevisionRange{From: from, To: revisions + 1}); err != nil || reach != want || n != 2*(want.To-from+1) {
			t.Errorf("got %d writes in %v, %v; want all in %v", n, reach, err, want)
		}
	}
}

// TestHistoryEndsAtARaisedRevision raises the revision as `etcdutl snapshot restore
// --bump-revision` does, with an empty record, but marks nothing as compacted.
func TestHistoryEndsAtARaisedRevision(t *testing.T) {
	t.Parallel()
	all, start := prepareMembers(t, 1)
	m, ctx := all[0], wait.Context(t)
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	up := func() {
		must(start(0, cluster.InitialCluster([]cluster.Member{m.Member}), "new"))
		m.closed = false
		select {
		case <-m.server.Server.ReadyNotify():
		case <-ctx.Done():
			t.Fatal("the member is not ready")
		}
	}
	up()
	_, err := rawClient(t, m.Member).Put(ctx, "/r/a", "1")
	must(err)
	m.stop()
	db, err := bolt.Open(filepath.Join(m.DataDir, "member", "snap", "db"), 0o600, nil)
	must(err)
	must(errors.Join(db.Update(func(tx *bolt.Tx) error {
		return tx.Bucket([]byte("key")).Put(mvcc.RevToBytes(mvcc.Revision{Main: 1e9}, mvcc.NewRevBytes()), []byte{})
	}), db.Close()))
	up()

	expect := func(end int64, want ...string) {
		t.Helper()
		var keys []string
		reach, err := dial(t, m.Member).History(ctx, 0, func(x etcd.Change) error {
			keys = append(keys, x.Key)
			return nil
		})
		if err != nil || reach.To != end || !slices.Equal(keys, want) {
			t.Errorf("got %q up to revision %d, error %v; want %q up to %d", keys, reach.To, err, want, end)
		}
	}
	expect(1e9, "/r/a")
	_, err = rawClient(t, m.Member).Put(ctx, "/r/b", "1")
	must(err)
	expect(1e9+1, "/r/a", "/r/b")
}
