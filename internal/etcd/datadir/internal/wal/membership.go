package wal

import (
	"encoding/json"
	"slices"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

type memberJoin struct {
	index uint64
	id    cluster.ID
	// context is the member in JSON, as written by server/etcdserver/server.go (configure).
	context []byte
}

// parseJoin parses a configuration change. ok is false unless it adds a member or a learner.
func parseJoin(index uint64, e Entry) (c memberJoin, ok bool) {
	var cc raftpb.ConfChange
	if e.Type != raftpb.EntryConfChange || proto.Unmarshal(e.Data, &cc) != nil {
		return c, false
	}
	adds := cc.GetType() == raftpb.ConfChangeAddNode || cc.GetType() == raftpb.ConfChangeAddLearnerNode
	return memberJoin{index, cluster.ID(cc.GetNodeId()), cc.GetContext()}, adds
}

// isForcedRemoval reports whether e is a member removal written by --force-new-cluster. Only those
// have no request ID (server/storage/util.go, CreateConfigChangeEnts; server/etcdserver/server.go,
// configure).
func isForcedRemoval(e Entry) bool {
	var cc raftpb.ConfChange
	return e.Type == raftpb.EntryConfChange && proto.Unmarshal(e.Data, &cc) == nil && cc.GetType() == raftpb.ConfChangeRemoveNode && cc.GetId() == 0
}

// RestoredAt returns the index of the last entry written by the restore that created this WAL. A
// restore writes one entry for each member, followed by a snapshot record
// (etcdutl/snapshot/v3_snapshot.go, saveWALAndSnap). It returns 0 if no restore created the WAL, or
// if those entries have been purged.
func (l *Log) RestoredAt() uint64 {
	if len(l.runs) == 0 || l.runs[0].base != 0 || len(l.snapshots) == 0 {
		return 0
	}
	for _, snapshotIndex := range l.snapshots {
		joinsBefore := 0
		for _, c := range l.joins {
			if c.index <= snapshotIndex {
				joinsBefore++
			}
		}
		if snapshotIndex > 0 && uint64(joinsBefore) == snapshotIndex {
			return snapshotIndex
		}
	}
	return 0
}

// CheckAgainstDB checks that db and this WAL, which belongs to member walMember, are from the same history.
// Being in one data dir does not prove it: a restore may have missed a separate WAL directory, a file
// may have been copied in, or only one of two volumes may have been reverted.
//
// After a restore by etcdctl 3.4 the two do belong together, even though the db still has the term
// and the members from before the restore. In that case CheckAgainstDB corrects db.
func (l *Log) CheckAgainstDB(db *cluster.DB, walMember cluster.Known[cluster.ID]) []cluster.Damage {
	firstRun, applied := &l.runs[0], db.ConsistentIndex
	if firstRun.last() < applied {
		return nil // the WAL has nothing to add to the db
	}
	// The db knows the WAL's member if it lists it as current or removed, or if the member joins in an
	// entry that the db has yet to apply. Without an ID or a member list there is nothing to contradict.
	listed := !walMember.OK || len(db.Members) == 0 || slices.Contains(db.RemovedMembers, walMember.Value) ||
		slices.ContainsFunc(db.Members, func(e cluster.MemberEntry) bool { return e.ID == walMember.Value }) ||
		slices.ContainsFunc(l.joins, func(c memberJoin) bool { return c.id == walMember.Value && c.index > applied })
	mismatch := func(kind cluster.DamageKind, what i18n.Text) []cluster.Damage {
		return []cluster.Damage{cluster.NewDamage(kind, l.Dir, -1, what)}
	}
	restoredAt := l.RestoredAt()
	if restoredAt > 0 && db.Blank() {
		return mismatch(cluster.DamageDBMissing, i18n.Textf("the member was restored from a snapshot, but a blank file has taken the place of the restored data"))
	}
	// The WAL has only the entries that a restore wrote, and the db has applied nothing after them.
	if restoredAt > 0 && applied <= restoredAt && firstRun.last() == restoredAt {
		db.ConsistentIndex, db.Term = restoredAt, firstRun.at(restoredAt).Term
		if listed && applied > 0 {
			return nil
		}
		if list := l.membersUpTo(restoredAt); len(list) > 0 {
			db.Members, db.RemovedMembers = list, nil
		}
		return mismatch(cluster.DamageOldMembers, i18n.Textf("etcdctl 3.4 restored this data dir, and its db still lists the members from before the restore: etcd 3.6 and later cannot find their own member in it"))
	}
	if term, ok := firstRun.term(applied); ok && applied > 0 && db.Term > 0 && term != db.Term {
		return mismatch(cluster.DamageOtherLog, i18n.Textf("WAL entry %d has term %d, but the db applied it with term %d", applied, term, db.Term))
	}
	if !listed {
		return mismatch(cluster.DamageOtherLog, i18n.Textf("the WAL belongs to member %s, which the db does not list", walMember.Value))
	}
	// With --force-new-cluster, etcd 3.5 discards the entries above the stored commit index, even those
	// that the db has applied (server/etcdserver/raft.go, restartAsStandaloneNode).
	if l.LacksWritesOf(*db) && db.Revision > l.revisionsUpTo(applied)+1+l.overwritten {
		return mismatch(cluster.DamageOtherLog, i18n.Textf("the db is at revision %d, but the WAL up to its applied entry %d accounts for at most revision %d", db.Revision, applied, l.revisionsUpTo(applied)+1))
	}
	return nil
}

// LacksWritesOf reports whether a WAL that started with an empty cluster has too few writes to
// explain a db's revision.
func (l *Log) LacksWritesOf(db cluster.DB) bool {
	writes := l.revisionsUpTo(db.ConsistentIndex)
	return l.RestoredAt() == 0 && writes >= 0 && db.Revision > writes+1
}

// membersUpTo returns the members that joined up to and including entry upTo.
func (l *Log) membersUpTo(upTo uint64) []cluster.MemberEntry {
	var out []cluster.MemberEntry
	for _, c := range l.joins {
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

// revisionsUpTo returns the maximum number of revisions that entries 1 to index can have created, or
// -1 if the WAL does not have all of them.
func (l *Log) revisionsUpTo(index uint64) int64 {
	first := &l.runs[0]
	if first.base != 0 || first.baseTerm != 0 || first.count() == 0 || index > first.last() {
		return -1
	}
	n := int64(0)
	for i := uint64(1); i <= index; i++ {
		if first.at(i).Writes {
			n++
		}
	}
	return n
}

// StartsAtBootstrap reports whether the WAL has every entry since the cluster was bootstrapped
// with an empty keyspace.
//
// A restore also writes a WAL that starts at entry 1 (etcdutl/snapshot/v3_snapshot.go,
// saveWALAndSnap), but puts a snapshot record right after the entries that add the members. Only
// those entries are in term 1, because the first election starts term 2, and etcd never takes a
// snapshot before an election. So a snapshot record in term 1 means a restore.
func (l *Log) StartsAtBootstrap() bool {
	r, ok := l.runFrom(0)
	if !ok || r.at(r.last()).Term <= FirstTerm {
		return false
	}
	for _, index := range l.snapshots {
		if term, ok := r.term(index); ok && term <= FirstTerm {
			return false
		}
	}
	return true
}

// FirstTerm is the term of the entries that add the members at bootstrap or after a restore.
const FirstTerm = uint64(1)
