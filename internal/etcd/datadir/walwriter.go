package datadir

import (
	"encoding/json"
	"os"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/etcdserver"
	"go.etcd.io/etcd/server/v3/etcdserver/api/membership"
	"go.etcd.io/etcd/server/v3/etcdserver/api/snap"
	etcdwal "go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/etcd/server/v3/storage/wal/walpb"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/etcd/datadir/internal/wal"
	"github.com/salvor-project/salvor/internal/etcd/datadir/walstream"
)

// WALWriter writes committed entries to a temporary WAL for Salvage to replay on a db. It never syncs,
// because only the resulting image must be durable.
type WALWriter struct{ w *etcdwal.WAL }

// CreateWAL creates a WAL for db in dir, which must not exist.
func CreateWAL(dir string, db cluster.DB) (l *WALWriter, err error) {
	defer recoverAs(&err)
	var memberID uint64
	if len(db.Members) > 0 {
		memberID = uint64(db.Members[0].ID)
	}
	metadata, err := proto.Marshal(&etcdserverpb.Metadata{NodeID: &memberID})
	if err != nil {
		return nil, err
	}
	w, err := etcdwal.Create(panicLogger(), dir, metadata)
	if err != nil {
		return nil, i18n.Errorf("create a WAL in %s: %w", dir, err)
	}
	w.SetUnsafeNoFsync()
	return &WALWriter{w}, nil
}

// Append adds entries, which must directly follow the previous ones.
func (l *WALWriter) Append(entries []walstream.Entry) (err error) {
	defer recoverAs(&err)
	if len(entries) == 0 {
		return i18n.Errorf("append to the WAL: no entries")
	}
	all := make([]*raftpb.Entry, len(entries))
	for i, e := range entries {
		all[i] = &raftpb.Entry{Type: raftpb.EntryType(e.Type).Enum(), Term: &e.Term, Index: &e.Index, Data: e.Data}
	}
	last := entries[len(entries)-1]
	return l.w.Save(&raftpb.HardState{Term: &last.Term, Commit: &last.Index}, all)
}

// Close closes the WAL.
func (l *WALWriter) Close() error { return l.w.Close() }

// writeRaftFiles writes a restored member's WAL, with one entry to add each member, and its .snap
// file, exactly as etcdutl does (etcdutl/snapshot/v3_snapshot.go, saveWALAndSnap). etcd 3.4 and 3.5
// read the membership from the .snap file, 3.6 requires it to exist, and 3.7 ignores it. snapDir
// must exist and walDir must not.
func writeRaftFiles(group *membership.RaftCluster, name, snapDir, walDir string) (err error) {
	defer recoverAs(&err)
	lg := panicLogger()
	m := group.MemberByName(name)
	metadata, err := proto.Marshal(&etcdserverpb.Metadata{NodeID: new(uint64(m.ID)), ClusterID: new(uint64(group.ID()))})
	if err != nil {
		return err
	}
	entries, voters, err := memberEntries(group)
	if err != nil {
		return err
	}
	if err := os.RemoveAll(walDir + ".tmp"); err != nil { // left by an interrupted wal.Create
		return err
	}
	w, err := etcdwal.Create(lg, walDir, metadata)
	if err != nil {
		return err
	}
	defer w.Close()
	last := uint64(len(entries))
	hard := raftpb.HardState{Term: new(wal.FirstTerm), Vote: new(voters[0]), Commit: new(last)}
	if err := w.Save(&hard, entries); err != nil {
		return err
	}
	conf := &raftpb.ConfState{Voters: voters}
	snapshot := raftpb.Snapshot{
		Data:     etcdserver.GetMembershipInfoInV2Format(lg, group),
		Metadata: &raftpb.SnapshotMetadata{Index: new(last), Term: new(wal.FirstTerm), ConfState: conf},
	}
	if err := snap.New(lg, snapDir).SaveSnap(&snapshot); err != nil {
		return err
	}
	return w.SaveSnapshot(&walpb.Snapshot{Index: new(last), Term: new(wal.FirstTerm), ConfState: conf})
}

// memberEntries returns one raft entry that adds each member, starting at index 1, and the members' IDs.
func memberEntries(group *membership.RaftCluster) (entries []*raftpb.Entry, voters []uint64, err error) {
	for i, id := range group.MemberIDs() {
		context, err := json.Marshal(group.Member(id))
		if err != nil {
			return nil, nil, err
		}
		change := raftpb.ConfChange{Type: raftpb.ConfChangeAddNode.Enum(), NodeId: new(uint64(id)), Context: context}
		data, err := proto.Marshal(&change)
		if err != nil {
			return nil, nil, err
		}
		voters = append(voters, uint64(id))
		entries = append(entries, &raftpb.Entry{
			Type: raftpb.EntryConfChange.Enum(), Term: new(wal.FirstTerm), Index: new(uint64(i + 1)), Data: data,
		})
	}
	return entries, voters, nil
}
