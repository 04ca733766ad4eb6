package wal

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"go.etcd.io/etcd/server/v3/etcdserver/api/snap"
	etcdwal "go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/etcd/server/v3/storage/wal/walpb"
	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/zap"
	"google.golang.org/protobuf/proto"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// logOfUpdates returns a WAL with a snapshot record at 2, whose entries change the peer URL of member a.
// Entry 4 was overwritten, and entry 6 removes member b.
func logOfUpdates(t *testing.T, commit uint64) *Log {
	t.Helper()
	change := func(index uint64, kind raftpb.ConfChangeType, id uint64, url string) *raftpb.Entry {
		data, err := proto.Marshal(&raftpb.ConfChange{Type: &kind, NodeId: &id, Context: fmt.Appendf(nil, `{"peerURLs":[%q]}`, url)})
		if err != nil {
			t.Fatal(err)
		}
		return &raftpb.Entry{Index: &index, Term: new(uint64(2)), Type: raftpb.EntryConfChange.Enum(), Data: data}
	}
	update := func(index uint64, url string) *raftpb.Entry {
		return change(index, raftpb.ConfChangeUpdateNode, 0xa, url)
	}
	dir := filepath.Join(t.TempDir(), "wal")
	w, err := etcdwal.Create(zap.NewNop(), dir, []byte{8, 0xa})
	if err != nil {
		t.Fatal(err)
	}
	two := new(uint64(2))
	entries := []*raftpb.Entry{
		update(1, "http://first"), update(2, "http://second"), update(3, "http://third"), update(4, "http://overwritten"),
		{Index: new(uint64(4)), Term: two}, update(5, "http://taken"), change(6, raftpb.ConfChangeRemoveNode, 0xb, ""),
		change(7, raftpb.ConfChangeAddLearnerNode, 0xc, "http://taken"), update(8, "http://taken"), // etcd rejects c
	}
	err = errors.Join(w.Save(&raftpb.HardState{Term: two, Commit: &commit}, entries),
		w.SaveSnapshot(&walpb.Snapshot{Index: two, Term: two, ConfState: &raftpb.ConfState{}}), w.Close())
	l, readErr := Read(t.Context(), dir, false)
	if err = errors.Join(err, readErr); err != nil {
		t.Fatal(err)
	}
	return l
}

func TestUpdateMembers(t *testing.T) {
	const store = `{"Root":{"Children":{"0":{"Children":{"members":{"Children":{"a":{"Children":{
		"attributes":{"Value":"{\"name\":\"m1\"}"},"raftAttributes":{"Value":"{\"peerURLs\":[\"http://stored\"]}"}}},
		"b":{"Children":{"raftAttributes":{"Value":"{\"peerURLs\":[\"http://taken\"]}"}}}}}}}}}}`
	for name, x := range map[string]struct {
		store           string
		applied, commit uint64
		want            string
	}{
		"at the snapshot":         {store, 2, 2, "m1[http://stored]"},
		"an applied update":       {store, 3, 2, "m1[http://third]"},
		"a committed update":      {store, 2, 3, "m1[http://third]"},
		"an overwritten update":   {store, 4, 4, "m1[http://third]"},
		"the URL was in use":      {store, 6, 6, "m1[http://third]"},
		"the URL has become free": {store, 8, 8, "m1[http://taken]"},
		"the WAL ends too early":  {store, 9, 8, "[http://old]"},
		"no snapshot file":        {"", 3, 3, "[http://old]"},
		"an empty v2 store":       {"{}", 2, 2, "[http://old]"},
		"a damaged v2 store":      {"{", 3, 3, "[http://old]"},
		"a large v2 store":        {store + strings.Repeat(" ", maxSnapSize), 3, 3, "[http://old]"},
	} {
		dir, two := t.TempDir(), new(uint64(2))
		if x.store != "" {
			if err := snap.New(zap.NewNop(), dir).SaveSnap(&raftpb.Snapshot{Data: []byte(x.store), Metadata: &raftpb.SnapshotMetadata{Index: two, Term: two}}); err != nil {
				t.Fatal(err)
			}
		}
		db := cluster.DB{ConsistentIndex: x.applied, Members: []cluster.MemberEntry{{ID: 0xa, PeerURLs: []string{"http://old"}}}, RemovedMembers: []cluster.ID{0xb}}
		logOfUpdates(t, x.commit).UpdateMembers(&db, dir)
		if got := fmt.Sprint(db.Members[0].Name, db.Members[0].PeerURLs); got != x.want {
			t.Errorf("%s: got %s, want %s", name, got, x.want)
		}
	}
}

func TestSnapFileIsABrokenLink(t *testing.T) {
	dir := t.TempDir()
	if err := os.Symlink("missing", filepath.Join(dir, "0000000000000002-0000000000000002.snap")); err != nil {
		t.Fatal(err)
	}
	if members, ok := storedMembers(dir, 2); ok {
		t.Errorf("got %v, want the file to be unreadable", members)
	}
}
