package datadir

import (
	"go.etcd.io/etcd/api/v3/etcdserverpb"
	etcdwal "go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/etcd/datadir/walstream"
)

// WALWriter writes committed entries to a temporary WAL for Salvage to replay on a db. It never syncs,
// because only the resulting image must be durable.
type WALWriter struct{ w *etcdwal.WAL }

// CreateWAL creates a WAL for db in dir, which must not exist.
func CreateWAL(dir string, db cluster.DB) (l *WALWriter, err error) {
	defer recoverAs(&err)
	var own uint64
	if len(db.Members) > 0 {
		own = uint64(db.Members[0].ID)
	}
	metadata, err := proto.Marshal(&etcdserverpb.Metadata{NodeID: &own})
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
