package wal

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"

	"go.etcd.io/etcd/server/v3/etcdserver/api/snap"
	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/zap"
	"google.golang.org/protobuf/proto"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/etcd/datadir/internal/wire"
)

// memberUpdate adds, changes or removes a member.
type memberUpdate struct {
	index uint64
	id    cluster.ID
	// fields is part of a v2Member, in JSON.
	fields  string
	removes bool
}

// parseUpdate parses a configuration change, or the entry with which a member before etcd 3.6
// publishes its name and client URLs (server/etcdserver/server.go, configure and publish).
func parseUpdate(index uint64, e Entry) (memberUpdate, bool) {
	if e.Type == raftpb.EntryConfChange {
		var cc raftpb.ConfChange
		err := proto.Unmarshal(e.Data, &cc)
		return memberUpdate{index, cluster.ID(cc.GetNodeId()), string(cc.GetContext()), cc.GetType() == raftpb.ConfChangeRemoveNode}, err == nil
	}
	key, value := wire.V2Put(e.Data)
	if ok, _ := path.Match("/0/members/*/attributes", key); !ok { // the pattern is valid
		return memberUpdate{}, false
	}
	return memberUpdate{index: index, id: hexID(path.Base(path.Dir(key))), fields: value}, true
}

// UpdateMembers completes db's members from the list that etcd 3.5 would start with: that in the v2
// store of the latest snapshot in snapDir, changed by the committed entries after it. It does nothing
// unless the snapshot and all applied entries can be read.
func (l *Log) UpdateMembers(db *cluster.DB, snapDir string) {
	from := l.Snapshot()
	members, ok := storedMembers(snapDir, from)
	r, _ := l.runFrom(from) // it is empty if no entry follows the snapshot
	if !ok || max(from, r.last()) < db.ConsistentIndex {
		return
	}
	// These entries write nothing to the db, so its index may not include them.
	until := max(db.ConsistentIndex, min(l.Commit(), r.last()))
	for _, u := range l.updates {
		admitted := slices.Contains(db.RemovedMembers, u.id) || slices.ContainsFunc(db.Members, func(e cluster.MemberEntry) bool { return e.ID == u.id })
		if admitted && from < u.index && u.index <= until {
			members.apply(u)
		}
	}
	for i := range db.Members {
		e := &db.Members[i]
		m := members[e.ID]
		if len(m.PeerURLs) > 0 {
			e.PeerURLs = m.PeerURLs
		}
		if len(m.ClientURLs) > 0 {
			e.ClientURLs = m.ClientURLs
		}
		e.Name = cmp.Or(m.Name, e.Name)
		e.Learner = e.Learner && !m.Promoted
	}
	db.NamesUnknown = false
}

// v2Member is a member in the v2 store (server/etcdserver/api/membership/member.go).
type v2Member struct {
	Name       string   `json:"name"`
	PeerURLs   []string `json:"peerURLs"`
	ClientURLs []string `json:"clientURLs"`
	// Promoted is set only in a configuration change (ConfigChangeContext in cluster.go).
	Promoted bool `json:"isPromote"`
}

type v2Members map[cluster.ID]v2Member

func (members v2Members) apply(u memberUpdate) {
	if u.removes {
		delete(members, u.id)
		return
	}
	var set v2Member
	if json.Unmarshal([]byte(u.fields), &set) != nil {
		return
	}
	for id, other := range members {
		if id != u.id && cluster.SharesURL(other.PeerURLs, set.PeerURLs) {
			return // etcd logs an update before it rejects a URL that is in use
		}
	}
	m := members[u.id]
	if set.Name != "" {
		m.Name, m.ClientURLs = set.Name, set.ClientURLs
	}
	if len(set.PeerURLs) > 0 {
		m.PeerURLs = set.PeerURLs
	}
	m.Promoted = m.Promoted || set.Promoted
	members[u.id] = m
}

// v2Node is a key or directory of the v2 store (server/etcdserver/api/v2store/node.go).
type v2Node struct {
	Value    string
	Children map[string]v2Node
}

// maxSnapSize limits memory use. Unless clients use the v2 API, a .snap file has a few kilobytes.
const maxSnapSize = 16 << 20

// storedMembers reads the members in the .snap file with the given index. Index 0 needs none.
func storedMembers(snapDir string, index uint64) (v2Members, bool) {
	members := v2Members{}
	files, _ := filepath.Glob(filepath.Join(snapDir, fmt.Sprintf("*-%016x.snap", index)))
	if len(files) != 1 {
		return members, index == 0
	}
	if info, err := os.Stat(files[0]); err != nil || !info.Mode().IsRegular() || info.Size() > maxSnapSize {
		return nil, false
	}
	var store struct{ Root v2Node }
	if s, err := snap.Read(zap.NewNop(), files[0]); err != nil || json.Unmarshal(s.Data, &store) != nil {
		return nil, false
	}
	for id, member := range store.Root.Children["0"].Children["members"].Children {
		for _, key := range member.Children {
			members.apply(memberUpdate{id: hexID(id), fields: key.Value})
		}
	}
	return members, true
}

// hexID parses an ID in a v2 key. An invalid one matches no member.
func hexID(s string) cluster.ID {
	id, _ := strconv.ParseUint(s, 16, 64)
	return cluster.ID(id)
}
