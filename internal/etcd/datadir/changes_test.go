package datadir_test

import (
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	savesnap "go.etcd.io/etcd/client/v3/snapshot"
	"go.uber.org/zap"
)

// TestChangedObjects checks that ChangesSince lists what a restore would undo, and ignores keys
// that were created and deleted again.
func TestChangedObjects(t *testing.T) {
	root := t.TempDir()
	m := newMembers(t, root, 1)[0]
	start(t, m)
	ctx := t.Context()
	for _, k := range []string{"edited", "gone", "kept", "again"} {
		must(m.client.Put(ctx, k, "1"))(t)
	}
	since := must(m.client.Get(ctx, "kept"))(t).Header.Revision
	must(m.client.Put(ctx, "edited", "2"))(t)
	must(m.client.Delete(ctx, "gone"))(t)
	must(m.client.Put(ctx, "new\n", "1"))(t)
	must(m.client.Put(ctx, "passing", "1"))(t)
	must(m.client.Delete(ctx, "passing"))(t)
	must(m.client.Delete(ctx, "again"))(t)
	must(m.client.Put(ctx, "again", "2"))(t)
	path := filepath.Join(root, "s.db")
	must(savesnap.SaveWithVersion(ctx, zap.NewNop(), clientv3.Config{Endpoints: []string{m.cfg.ListenClientUrls[0].String()}, Logger: zap.NewNop()}, path))(t)
	live := liveContent(t, m.client)
	m.stop()

	newest := datadir.ChangeListOptions{Describe: func(o *cluster.ChangedObject, value []byte) { o.Images = []string{string(value)} }}
	got := must(datadir.ChangesSince(ctx, path, since, newest))(t)
	want := cluster.Changes{Since: since, Revisions: live.Revision - since, Changed: 3, Deleted: 1, Objects: []cluster.ChangedObject{
		{Key: "again", Change: "changed", Images: []string{"2"}}, {Key: "edited", Change: "changed", Images: []string{"2"}},
		{Key: "gone", Change: "deleted"}, {Key: `"new\n"`, Change: "created", Images: []string{"1"}},
	}}
	if d := cmp.Diff(want, got); d != "" {
		t.Error(d)
	}
	if db := must(datadir.ReadMetadata(ctx, path))(t); db.Revision != live.Revision || len(db.Members) != 1 {
		t.Errorf("got metadata %+v, want revision %d and one member", db, live.Revision)
	}
}

// TestRoutineChangesAreListedLast checks that events do not crowd out the objects that need restoring.
func TestRoutineChangesAreListedLast(t *testing.T) {
	m := newMembers(t, t.TempDir(), 1)[0]
	start(t, m)
	since := must(m.client.Put(t.Context(), "first", "1"))(t).Header.Revision
	for i := range cluster.MaxChangedObjects {
		must(m.client.Put(t.Context(), fmt.Sprintf("event-%02d", i), "1"))(t)
	}
	must(m.client.Put(t.Context(), "secret", "1"))(t)
	m.stop()
	n := datadir.ChangeListOptions{Routine: func(key string) bool { return strings.HasPrefix(key, "event") }}
	got := must(datadir.ChangesSince(t.Context(), dbOf(m.cfg.Dir), since, n))(t)
	if len(got.Objects) != cluster.MaxChangedObjects || got.Changed != cluster.MaxChangedObjects+1 || got.Objects[len(got.Objects)-1].Key != "secret" {
		t.Errorf("got %+v, want a full list that includes the secret", got)
	}
}

// TestChangesSinceMatchesFullRead compares ChangesSince, which reads only the last pages, with a
// full read, for a range of starting revisions.
func TestChangesSinceMatchesFullRead(t *testing.T) {
	root := t.TempDir()
	m := newMembers(t, root, 1)[0]
	start(t, m)
	workload(t, m.client, 120)
	revision := must(m.client.Get(t.Context(), "leased"))(t).Header.Revision
	m.stop()
	db := dbOf(m.dir)
	list := func(at int64) map[string]int64 {
		out := map[string]int64{}
		if at == 0 {
			return out // the store was empty
		}
		err := datadir.Each(t.Context(), db, at, func(kv *mvccpb.KeyValue) error {
			out[string(kv.Key)] = kv.ModRevision
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
		return out
	}
	after := list(revision)
	for since := int64(0); since <= revision+1; since += 1 + since/9 {
		got := must(datadir.ChangesSince(t.Context(), db, since, datadir.ChangeListOptions{}))(t)
		before := list(min(since, revision))
		want := cluster.Changes{Since: since, Revisions: max(0, revision-since)}
		for key, mod := range after {
			if before[key] != mod {
				want.Changed++
			}
		}
		for key := range before {
			if _, there := after[key]; !there {
				want.Deleted++
			}
		}
		if got.Objects = nil; !cmp.Equal(want, got) {
			t.Errorf("since %d: %s", since, cmp.Diff(want, got))
		}
	}
	last := must(datadir.ChangesSince(t.Context(), db, revision-3, datadir.ChangeListOptions{}))(t)
	b := must(os.ReadFile(db))(t)
	size := int(binary.NativeEndian.Uint32(b[24:]))
	leaf := keyLeaf(t, b, size)
	clear(b[leaf : leaf+size])
	if err := os.WriteFile(db, b, 0o600); err != nil {
		t.Fatal(err)
	}
	if got := must(datadir.ChangesSince(t.Context(), db, revision-3, datadir.ChangeListOptions{}))(t); !cmp.Equal(last, got) {
		t.Errorf("with damage in older pages: got %+v, want %+v", got, last)
	}
	if _, err := datadir.ChangesSince(t.Context(), db, 0, datadir.ChangeListOptions{}); err == nil {
		t.Error("ChangesSince across damaged pages succeeded, want an error")
	}
}
