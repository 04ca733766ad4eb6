package datadir

import (
	"context"
	"hash/crc32"
	"maps"
	"slices"

	"github.com/coreos/go-semver/semver"
	"go.etcd.io/etcd/server/v3/storage/schema"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/etcd/datadir/internal/bolt"
)

// Status is the output of `etcdutl snapshot status`, with the same field names
// (etcdutl/snapshot/v3_snapshot.go, Status).
type Status struct {
	// Hash is the CRC-32C of all buckets' names, keys and values, in order.
	Hash uint32 `json:"hash"`
	// Revision is the revision of the last record, or 0 if there is none.
	Revision int64 `json:"revision"`
	// TotalKey is the number of live keys, including the empty key left by etcdutl's revision bump.
	TotalKey int `json:"totalKey"`
	// TotalSize is the size of the db's pages in bytes, without a trailer.
	TotalSize int64 `json:"totalSize"`
	// Version is the storage version, empty in files of etcd 3.5 and older.
	Version string `json:"version"`
}

// StatusOf reads every record of a snapshot file or a stopped member's db, as `etcdutl snapshot
// status` does, but without mmap and without waiting for a lock. It fails on a truncated file and
// on the first damage. Like etcdutl, it does not verify the trailer.
func StatusOf(ctx context.Context, dbPath string) (Status, error) {
	dbFile, db, err := openAt(ctx, dbPath, 0)
	if err != nil {
		return Status{}, i18n.Errorf("read status of %s: %w", dbPath, err)
	}
	defer dbFile.Close()
	if wrong := dbFile.MetaHeaderDefects(); len(wrong) > 0 {
		return Status{}, i18n.Errorf("read status of %s: damaged %w", dbPath, wrong[0])
	}
	dbFile.TrackPages()
	free := dbFile.ReadFreeList()
	s := Status{TotalSize: dbFile.Meta.Bytes()}
	if v, err := semver.NewVersion(db.StorageVersion); err == nil {
		s.Version = v.String()
	}
	if err := s.compute(ctx, dbFile); err != nil {
		return Status{}, i18n.Errorf("read status of %s: %w", dbPath, err)
	}
	free.Verify(dbFile, true) // the walk found no damage
	if len(free.Defects) > 0 {
		return Status{}, i18n.Errorf("read status of %s: damaged %w", dbPath, free.Defects[0])
	}
	return s, nil
}

// compute sets Hash, Revision and TotalKey from one walk through all buckets.
func (s *Status) compute(ctx context.Context, dbFile *bolt.File) error {
	buckets, err := dbFile.Buckets(ctx)
	if err != nil {
		return err
	}
	live := newLiveIndex(dbFile, 0, "")
	defer live.close()
	trackRecord, table := live.visitor(true), crc32.MakeTable(crc32.Castagnoli)
	for _, name := range slices.Sorted(maps.Keys(buckets)) {
		s.Hash = crc32.Update(s.Hash, table, []byte(name))
		err := dbFile.Each(ctx, buckets[name], func(at bolt.Location, key, value []byte) error {
			s.Hash = crc32.Update(s.Hash, table, key)
			s.Hash = crc32.Update(s.Hash, table, value)
			if name != string(schema.Key.Name()) {
				return nil
			}
			return trackRecord(at, key, value)
		})
		if err != nil {
			return err
		}
	}
	if err := live.finish(ctx); err != nil {
		return err
	}
	s.Revision, s.TotalKey = live.latest.main, int(live.keys)
	return nil
}
