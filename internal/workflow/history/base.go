package history

import (
	"bytes"
	"context"
	"errors"
	"path/filepath"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/internal/etcd/datadir/walstream"
	"github.com/salvor-project/salvor/internal/repair/changes"
)

// base has the values that a stretch of the log replaces. It reads them through the backup's index for as long as that
// is cheaper than a download of the whole backup.
type base struct {
	vault   *backup.Vault
	backup  backup.Candidate
	scratch string
	// successor is set if the stretch's timeline has ended.
	successor *recovered
	// indexed and db are both unset until the first value is needed.
	indexed *backup.Indexed
	db      *datadir.Lookup
}

func (b *base) prior(ctx context.Context, w walstream.Write) (changes.Prior, error) {
	value, revision, err := b.read(ctx, w.Key)
	return changes.Prior{Value: value, Rejects: w.Guard >= 0 && w.Guard != revision || w.Delete && revision == 0}, err
}

// read returns a key's value and mod revision, which is 0 if the backup lacks the key.
func (b *base) read(ctx context.Context, key []byte) (value []byte, revision int64, err error) {
	if b.db == nil {
		if value, revision, err = b.readIndexed(ctx, key); err == nil {
			return value, revision, nil
		}
		if b.indexed = nil; ctx.Err() != nil {
			return nil, 0, err
		}
		if err := b.download(ctx); err != nil { // it needs no index, so that one's error does not matter
			return nil, 0, err
		}
	}
	value, revision = nil, 0
	err = b.db.Each(ctx, string(key), "", func(kv *mvccpb.KeyValue) error {
		if bytes.Equal(kv.Key, key) {
			value, revision = bytes.Clone(kv.Value), kv.ModRevision
		}
		return errStop
	})
	if errors.Is(err, errStop) {
		err = nil
	}
	return value, revision, err
}

var errStop = i18n.Errorf("iteration stopped")

func (b *base) readIndexed(ctx context.Context, key []byte) (value []byte, revision int64, err error) {
	if b.indexed == nil {
		opened, err := b.vault.OpenIndexed(ctx, b.backup)
		if err != nil {
			return nil, 0, err
		}
		b.indexed = &opened
	}
	entry := b.indexed.Keys.Find(key)
	switch {
	case entry.Revision == 0:
		return nil, 0, nil
	case b.indexed.IsExhausted():
		return nil, 0, errStop
	}
	value, err = entry.Value(b.indexed.Snapshot, key)
	return value, entry.Revision, err
}

func (b *base) download(ctx context.Context) (err error) {
	dir, remove, err := durable.MakeTempDir(durable.LargeTempDir(b.scratch), "salvor-changes-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, remove()) }() // the open file stays readable
	fetched, err := b.vault.Fetch(ctx, b.backup, filepath.Join(dir, "snapshot.db"))
	if err == nil {
		b.db, err = datadir.OpenLookup(ctx, fetched.Path, 0)
	}
	return err
}

func (b *base) close() {
	if b.db != nil {
		b.db.Close()
	}
}
