package datadir

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"time"

	"go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/proto"
)

// Edit changes one key of a data dir while it is built.
type Edit struct {
	Key string
	// Value maps the old value to the new one. A nil value means that the key does not exist. It
	// must return the same result on every host, or the members would diverge.
	Value func(old []byte) ([]byte, error)
}

// applyEdits writes each edit that changes a value as a new revision after the given one
// (server/storage/mvcc/kvstore_txn.go). The db must not be open elsewhere.
func applyEdits(ctx context.Context, path string, revision int64, edits []Edit) error {
	live, err := liveRecordsFor(ctx, path, edits)
	if err != nil {
		return err
	}
	db, err := bbolt.Open(path, 0o600, &bbolt.Options{Timeout: time.Second, NoFreelistSync: true})
	if err != nil {
		return err
	}
	return errors.Join(db.Update(func(tx *bbolt.Tx) error {
		for _, e := range edits {
			old := live[e.Key]
			value, err := e.Value(old.GetValue())
			if err != nil {
				return err
			}
			if bytes.Equal(value, old.GetValue()) {
				continue
			}
			revision++
			revisionKey := append(binary.BigEndian.AppendUint64(nil, uint64(revision)), '_', 0, 0, 0, 0, 0, 0, 0, 0) // sub-revision 0
			kv := &mvccpb.KeyValue{Key: []byte(e.Key), Value: value, ModRevision: revision,
				CreateRevision: cmp.Or(old.GetCreateRevision(), revision), Version: old.GetVersion() + 1, Lease: old.GetLease()}
			if value == nil {
				revisionKey, kv = append(revisionKey, 't'), &mvccpb.KeyValue{Key: kv.Key}
			}
			live[e.Key] = kv
			b, err := proto.Marshal(kv)
			if err = errors.Join(err, tx.Bucket([]byte("key")).Put(revisionKey, b)); err != nil {
				return err
			}
		}
		return nil
	}), db.Close())
}

// liveRecordsFor returns the current record of each edited key, or nil for a key that does not exist.
func liveRecordsFor(ctx context.Context, path string, edits []Edit) (map[string]*mvccpb.KeyValue, error) {
	live := map[string]*mvccpb.KeyValue{}
	for _, e := range edits {
		live[e.Key] = nil
	}
	return live, Each(ctx, path, 0, func(kv *mvccpb.KeyValue) error {
		if _, wanted := live[string(kv.Key)]; wanted {
			live[string(kv.Key)] = proto.CloneOf(kv)
		}
		return nil
	})
}
