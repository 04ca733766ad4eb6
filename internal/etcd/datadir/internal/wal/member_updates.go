package wal

import (
	"encoding/json"
	"fmt"
	"path"
	"path/filepath"
	"slices"

	"go.etcd.io/etcd/server/v3/etcdserver/api/snap"
	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/zap"
	"google.golang.org/protobuf/proto"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/etcd/datadir/internal/wire"
)

// memberUpdate sets a member's peer URLs, or the name and client URLs that it publishes at each start.
type memberUpdate struct {
	index uint64
	// id is the member's ID in hexadecimal, and fields is a JSON object.
	id, fields string
}

// parseUpdate parses the entry of `etcdctl member update`, or of a member's start before etcd 3.6
// (server/etcdserver/server.go, UpdateMember and publish).
func parseUpdate(index uint64, e Entry) (memberUpdate, bool) {
	if e.Type == raftpb.EntryConfChange {
		var cc raftpb.ConfChange
		ok := proto.Unmarshal(e.Data, &cc) == nil && cc.GetType() == raftpb.ConfChangeUpdateNode
		return memberUpdate{index, fmt.Sprintf("%x", cc.GetNodeId()), string(cc.GetContext())}, ok
	}
	key, value := wire.V2Put(e.Data)
	if ok, _ := path.Match("/0/members/*/attributes", key); !ok { // the pattern is valid
		return memberUpdate{}, false
	}
	return memberUpdate{index, path.Base(path.Dir(key)), value}, true
}

// UpdateMembers gives db's members the names and URLs that etcd 3.5 would start with: those in the v2
// store of the latest snapshot in snapDir, and in the entries after it. It changes nothing unless
// all of these can be read.
func (l *Log) UpdateMembers(db *cluster.DB, snapDir string) {
	from := l.Snapshot()
	updates, read := storedMembers(snapDir, from)
	if r, ok := l.runFrom(from); !read || from < db.ConsistentIndex && (!ok || r.last() < db.ConsistentIndex) {
		return
	}
	for _, u := range updates {
		u.apply(db.Members)
	}
	for _, u := range l.updates {
		if from < u.index && u.index <= db.ConsistentIndex {
			u.apply(db.Members)
		}
	}
}

func (u memberUpdate) apply(list []cluster.MemberEntry) {
	var set struct {
		Name       string   `json:"name"`
		PeerURLs   []string `json:"peerURLs"`
		ClientURLs []string `json:"clientURLs"`
	}
	i := slices.IndexFunc(list, func(e cluster.MemberEntry) bool { return fmt.Sprintf("%x", uint64(e.ID)) == u.id })
	if i < 0 || json.Unmarshal([]byte(u.fields), &set) != nil {
		return
	}
	if set.Name != "" {
		list[i].Name, list[i].ClientURLs = set.Name, set.ClientURLs
	}
	// etcd logs an update before it rejects a URL that is in use.
	rejected := u.index > 0 && slices.ContainsFunc(list, func(e cluster.MemberEntry) bool { return e.ID != list[i].ID && cluster.SharesURL(e.PeerURLs, set.PeerURLs) })
	if len(set.PeerURLs) > 0 && !rejected {
		list[i].PeerURLs = set.PeerURLs
	}
}

// v2Node is a key or directory of the v2 store (server/etcdserver/api/v2store/node.go).
type v2Node struct {
	Value    string
	Children map[string]v2Node
}

// storedMembers reads the members in the .snap file with the given index. There is no file for index 0.
func storedMembers(snapDir string, index uint64) (updates []memberUpdate, ok bool) {
	files, _ := filepath.Glob(filepath.Join(snapDir, fmt.Sprintf("*-%016x.snap", index)))
	if len(files) != 1 {
		return nil, index == 0
	}
	var store struct{ Root v2Node }
	if s, err := snap.Read(zap.NewNop(), files[0]); err != nil || json.Unmarshal(s.Data, &store) != nil {
		return nil, false
	}
	for id, member := range store.Root.Children["0"].Children["members"].Children {
		for _, key := range member.Children {
			updates = append(updates, memberUpdate{id: id, fields: key.Value})
		}
	}
	return updates, true
}
