package wal

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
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
// Entry 4 was overwritten, entry 6 removes member b, and entry 9 promotes a.
func logOfUpdates(t *testing.T, commit uint64) *Log {
	t.Helper()
	confChange := func(index uint64, kind raftpb.ConfChangeType, id uint64, member string) *raftpb.Entry {
		data, err := proto.Marshal(&raftpb.ConfChange{Type: &kind, NodeId: &id, Context: []byte(member)})
		if err != nil {
			t.Fatal(err)
		}
		return &raftpb.Entry{Index: &index, Term: new(uint64(2)), Type: raftpb.EntryConfChange.Enum(), Data: data}
	}
	change := func(index uint64, kind raftpb.ConfChangeType, id uint64, url string) *raftpb.Entry {
		return confChange(index, kind, id, fmt.Sprintf(`{"peerURLs":[%q]}`, url))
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
		confChange(9, raftpb.ConfChangeAddNode, 0xa, `{"id":10,"peerURLs":null,"isPromote":true}`), update(10, "http://last"),
	}
	err = errors.Join(w.Save(&raftpb.HardState{Term: two, Commit: &commit}, entries),
		w.SaveSnapshot(&walpb.Snapshot{Index: two, Term: two, ConfState: &raftpb.ConfState{}}), w.Close())
	l, readErr := Read(t.Context(), dir, false)
	if err = errors.Join(err, readErr); err != nil {
		t.Fatal(err)
	}
	return l
}

const v2Store = `{"Root":{"Children":{"0":{"Children":{"members":{"Children":{"a":{"Children":{
	"attributes":{"Value":"{\"name\":\"m1\",\"clientURLs\":[\"http://published\"]}"},"raftAttributes":{"Value":"{\"peerURLs\":[\"http://stored\"]}"}}},
	"b":{"Children":{"raftAttributes":{"Value":"{\"peerURLs\":[\"http://taken\"]}"}}}}}}}}}}`

// snapDirWith returns a directory with a .snap file at index 2, unless store is empty.
func snapDirWith(t *testing.T, store string) string {
	t.Helper()
	dir, two := t.TempDir(), new(uint64(2))
	if store == "" {
		return dir
	}
	if err := snap.New(zap.NewNop(), dir).SaveSnap(&raftpb.Snapshot{Data: []byte(store), Metadata: &raftpb.SnapshotMetadata{Index: two, Term: two}}); err != nil {
		t.Fatal(err)
	}
	return dir
}

func TestUpdateMembers(t *testing.T) {
	for name, x := range map[string]struct {
		store           string
		applied, commit uint64
		want            string
	}{
		"at the snapshot":         {v2Store, 2, 2, "m1[http://stored]"},
		"an applied update":       {v2Store, 3, 2, "m1[http://third]"},
		"a committed update":      {v2Store, 2, 3, "m1[http://third]"},
		"an overwritten update":   {v2Store, 4, 4, "m1[http://third]"},
		"the URL was in use":      {v2Store, 6, 6, "m1[http://third]"},
		"the URL has become free": {v2Store, 8, 8, "m1[http://taken]"},
		"the WAL ends too early":  {v2Store, 11, 8, "[http://old]"},
		"no snapshot file":        {"", 3, 3, "[http://old]"},
		"an empty v2 store":       {"{}", 2, 2, "[http://old]"},
		"a damaged v2 store":      {"{", 3, 3, "[http://old]"},
		"a large v2 store":        {v2Store + strings.Repeat(" ", maxSnapSize), 3, 3, "[http://old]"},
	} {
		db := cluster.DB{ConsistentIndex: x.applied, Members: []cluster.MemberEntry{{ID: 0xa, PeerURLs: []string{"http://old"}}}, RemovedMembers: []cluster.ID{0xb}}
		logOfUpdates(t, x.commit).UpdateMembers(&db, snapDirWith(t, x.store))
		if got := fmt.Sprint(db.Members[0].Name, db.Members[0].PeerURLs); got != x.want {
			t.Errorf("%s: got %s, want %s", name, got, x.want)
		}
	}
}

func TestUpdateMembersReplacesAStaleRecord(t *testing.T) {
	for name, x := range map[string]struct {
		store                 string
		commit                uint64
		clientURL             string
		learner, namesUnknown bool
	}{
		"the promotion is not committed": {v2Store, 8, "http://published", true, false},
		"the promotion is committed":     {v2Store, 9, "http://published", false, false},
		"an update follows it":           {v2Store, 10, "http://published", false, false},
		"nothing was published":          {"{}", 8, "http://old", true, false},
		"no snapshot file":               {"", 9, "http://old", true, true},
	} {
		db := cluster.DB{ConsistentIndex: 2, NamesUnknown: true, Members: []cluster.MemberEntry{{ID: 0xa, ClientURLs: []string{"http://old"}, Learner: true}}}
		logOfUpdates(t, x.commit).UpdateMembers(&db, snapDirWith(t, x.store))
		if m := db.Members[0]; !slices.Equal(m.ClientURLs, []string{x.clientURL}) || m.Learner != x.learner || db.NamesUnknown != x.namesUnknown {
			t.Errorf("%s: got %+v (names unknown: %t), want %+v", name, m, db.NamesUnknown, x)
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
