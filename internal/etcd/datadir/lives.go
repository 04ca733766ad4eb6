package datadir

import (
	"encoding/json"
	"fmt"
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
)

// change is an entry by which a member joined.
type change struct {
	index uint64
	id    cluster.ID
	// context is the member as server/etcdserver/server.go (configure) writes it.
	context []byte
}

// joins reads a change of the membership; ok is false when nobody joins by it.
func joins(index uint64, e rawEntry) (c change, ok bool) {
	var cc raftpb.ConfChange
	if e.kind != raftpb.EntryConfChange || proto.Unmarshal(e.data, &cc) != nil {
		return c, false
	}
	switch cc.GetType() {
	case raftpb.ConfChangeAddNode, raftpb.ConfChangeAddLearnerNode:
		return change{index, cluster.ID(cc.GetNodeId()), cc.GetContext()}, true
	default:
		return c, false
	}
}

// byForce tells an entry by which an etcd that was started with --force-new-cluster has
// removed another member: it alone has no number of a request (server/storage/util.go,
// CreateConfigChangeEnts; server/etcdserver/server.go, configure).
func byForce(e rawEntry) bool {
	var cc raftpb.ConfChange
	return e.kind == raftpb.EntryConfChange && proto.Unmarshal(e.data, &cc) == nil && cc.GetType() == raftpb.ConfChangeRemoveNode && cc.GetId() == 0
}

// restoredAt gives the entry at which a restore began the log: it writes the new
// members' joining and a snapshot record behind it (etcdutl/snapshot/v3_snapshot.go,
// saveWALAndSnap). 0 when the log was not made so, or does not reach back to there.
func (l *walLog) restoredAt() uint64 {
	if len(l.runs) == 0 || l.runs[0].base != 0 || len(l.snapshots) == 0 {
		return 0
	}
	for _, s := range l.snapshots {
		n := 0
		for _, c := range l.joined {
			if c.index <= s {
				n++
			}
		}
		if s > 0 && uint64(n) == s {
			return s
		}
	}
	return 0
}

// beside holds a db against the log that lies beside it, of the member own. Both are
// read from one folder, but each may have come there by itself: by a restore that did
// not know of the log's own folder, by a copy, by one volume of two that was put back.
//
// What a restore by an etcdctl 3.4 has left belongs together, although its db still
// tells the term and the members of the life before; the facts are set right.
func (l *walLog) beside(db *cluster.DB, own cluster.Known[cluster.ID]) []cluster.Damage {
	first, applied := &l.runs[0], db.ConsistentIndex
	if first.last() < applied {
		return nil // the log adds nothing to it
	}
	listed := !own.OK || len(db.Members) == 0 || slices.Contains(db.RemovedMembers, own.Value) ||
		slices.ContainsFunc(db.Members, func(e cluster.MemberEntry) bool { return e.ID == own.Value }) ||
		slices.ContainsFunc(l.joined, func(c change) bool { return c.id == own.Value && c.index > applied })
	hurt := func(kind cluster.DamageKind, what string, args ...any) []cluster.Damage {
		return []cluster.Damage{{Kind: kind, File: l.dir, Offset: -1, What: fmt.Sprintf(what, args...)}}
	}
	began := l.restoredAt()
	if began > 0 && applied <= began && first.last() == began {
		db.ConsistentIndex, db.Term = began, first.at(began).term
		if listed && applied > 0 {
			return nil
		}
		if list := l.members(began); len(list) > 0 {
			db.Members, db.RemovedMembers = list, nil
		}
		return hurt(cluster.DamageOldMembers, "an etcdctl 3.4 restored this folder, and its db still lists the members of the life before: etcd 3.6 and later do not find themselves in it")
	}
	if term, ok := first.term(applied); ok && applied > 0 && db.Term > 0 && term != db.Term {
		return hurt(cluster.DamageOtherLog, "the log's entry %d has term %d, the db applied it with term %d", applied, term, db.Term)
	}
	if !listed {
		return hurt(cluster.DamageOtherLog, "the log is that of member %s, whom the db beside it does not know", own.Value)
	}
	if l.lacksWritesOf(*db) {
		return hurt(cluster.DamageOtherLog, "the db holds revision %d, but up to entry %d, which it has applied, the log can have made %d", db.Revision, applied, l.revisionsUpTo(applied)+1)
	}
	return nil
}

// lacksWritesOf reports whether a log that started with an empty cluster has too few writes to
// explain a db's revision.
func (l *walLog) lacksWritesOf(db cluster.DB) bool {
	writes := l.revisionsUpTo(db.ConsistentIndex)
	return l.restoredAt() == 0 && writes >= 0 && db.Revision > writes+1
}

// members are those who joined up to an entry.
func (l *walLog) members(upTo uint64) []cluster.MemberEntry {
	var out []cluster.MemberEntry
	for _, c := range l.joined {
		var m struct {
			Name       string   `json:"name"`
			PeerURLs   []string `json:"peerURLs"`
			ClientURLs []string `json:"clientURLs"`
			Learner    bool     `json:"isLearner"`
		}
		if c.index <= upTo && json.Unmarshal(c.context, &m) == nil {
			out = append(out, cluster.MemberEntry{ID: c.id, Name: m.Name, PeerURLs: m.PeerURLs, ClientURLs: m.ClientURLs, Learner: m.Learner})
		}
	}
	return out
}

// revisionsUpTo is how many revisions the entries from the first to one can have
// made; -1 when the log does not hold them all.
func (l *walLog) revisionsUpTo(index uint64) int64 {
	first := &l.runs[0]
	if first.base != 0 || first.baseTerm != 0 || first.count() == 0 || index > first.last() {
		return -1
	}
	n := int64(0)
	for i := uint64(1); i <= index; i++ {
		if first.at(i).writes {
			n++
		}
	}
	return n
}
