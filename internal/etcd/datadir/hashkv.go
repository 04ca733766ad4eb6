package datadir

import (
	"cmp"
	"context"
	"hash/crc32"

	"go.etcd.io/etcd/server/v3/storage/schema"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/etcd/datadir/internal/bolt"
)

// KVHash is the result of etcd's HashKV call, computed from a file.
type KVHash struct {
	Hash uint32 `json:"hash"`
	// Revision is the revision that was hashed. CompactRevision is -1 if the store was never
	// compacted, as in etcd.
	Revision        int64 `json:"revision"`
	CompactRevision int64 `json:"compactRevision"`
	// Keys is the number of live keys at Revision, not counting the empty key left by etcdutl's
	// revision bump.
	Keys int64 `json:"keys"`
}

// HashKVOf computes etcd's HashKV for a stopped member's db or a snapshot file, at atRevision or, if
// that is 0, at the latest revision. Damage is an error.
//
// Like the server (server/storage/mvcc/hash.go, newKVHasher), it skips the records that a compaction
// will remove, and tombstones at exactly the compaction revision, which etcd versions treat
// differently. Two members' hashes are comparable if their Revision and CompactRevision are equal.
func HashKVOf(ctx context.Context, dbPath string, atRevision int64) (KVHash, error) {
	dbFile, db, err := openAt(ctx, dbPath, atRevision)
	if err != nil {
		return KVHash{}, i18n.Errorf("hash %s: %w", dbPath, err)
	}
	defer dbFile.Close()
	k := KVHash{Revision: db.Revision, CompactRevision: cmp.Or(db.CompactRevision, -1)}
	index, err := buildLiveIndex(ctx, dbFile, db.Revision, true, "")
	if err == nil {
		err = k.compute(ctx, index)
	}
	if err != nil {
		return KVHash{}, i18n.Errorf("hash %s: %w", dbPath, err)
	}
	return k, nil
}

// compute sets Keys and Hash. index must be the live index at k.Revision.
func (k *KVHash) compute(ctx context.Context, index *liveIndex) error {
	k.Keys = index.keys
	if index.emptyKeyRecord > 0 && index.live.has(index.emptyKeyRecord-1) {
		k.Keys--
	}
	table := crc32.MakeTable(crc32.Castagnoli)
	k.Hash = crc32.Update(0, table, schema.Key.Name())
	ordinal := -1
	return index.file.Each(ctx, index.buckets[string(schema.Key.Name())], func(_ bolt.Location, key, value []byte) error {
		ordinal++
		r, err := parseRevision(key)
		if err != nil {
			return err
		}
		switch {
		case r.main > k.Revision,
			r.main <= k.CompactRevision && index.keys > 0 && !index.live.has(ordinal), // the compaction will remove it
			r.main == k.CompactRevision && r.tombstone:
			return nil
		}
		k.Hash = crc32.Update(k.Hash, table, key)
		k.Hash = crc32.Update(k.Hash, table, value)
		return nil
	})
}
