package datadir

import (
	"context"
	"encoding/binary"
	"maps"
	"math"
	"slices"

	"go.etcd.io/etcd/server/v3/storage/schema"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/etcd/datadir/internal/bolt"
	"github.com/salvor-project/salvor/internal/etcd/datadir/internal/spill"
)

// liveIndex is the result of one walk through an intact db: the locations of its buckets and of the
// key bucket's leaves, and which records are live at a given revision. Records are identified by
// their ordinal, which is their position in revision order.
type liveIndex struct {
	file    *bolt.File
	buckets map[string]bolt.Bucket
	// live marks the ordinals of the records that are live at revision atRevision.
	atRevision int64
	leaves     []leafSpan
	live       bitmap
	records    int
	// latest is the highest revision of any record.
	latest revision
	// keys is the number of live records, and bytes their total size.
	keys, bytes int64
	// tracker follows the latest record of each key during the walk.
	tracker  *spill.AsyncTracker[latestRecord, liveEvent]
	spillDir string // for spill files
	// emptyKeyRecord is the ordinal plus one of the last record with an empty key, or 0.
	emptyKeyRecord int
}

type leafSpan struct {
	page  uint32
	count uint16
}

// latestRecord is the latest record of a key so far. record is its ordinal plus one, or 0 if the
// key is deleted.
type latestRecord struct {
	record uint32
	size   uint32
}

type bitmap []uint64

func (b bitmap) has(i int) bool { return i/64 < len(b) && b[i/64]&(1<<(i%64)) != 0 }

func (b *bitmap) set(i int) {
	for i/64 >= len(*b) {
		*b = append(*b, 0)
	}
	(*b)[i/64] |= 1 << (i % 64)
}

func (b bitmap) clear(i int) { b[i/64] &^= 1 << (i % 64) }

// buildLiveIndex walks the whole db and finds the records that are live at revision at; 0 means the
// latest. It fails on the first damage. etcd treats the empty key left by etcdutl's revision bump
// as live; here it counts only if withEmptyKey is set. Spill files go to dir. It needs
// the memory of a spill.Tracker, plus one bit per record and 8 bytes per leaf.
func buildLiveIndex(ctx context.Context, dbFile *bolt.File, at int64, withEmptyKey bool, dir string) (*liveIndex, error) {
	index := newLiveIndex(dbFile, at, dir)
	defer index.close()
	dbFile.TrackPages()
	defer dbFile.StopTracking()
	var err error
	if index.buckets, err = dbFile.Buckets(ctx); err != nil {
		return nil, err
	}
	for _, name := range slices.Sorted(maps.Keys(index.buckets)) {
		visit := func(bolt.Location, []byte, []byte) error { return nil }
		if name == string(schema.Key.Name()) {
			visit = index.visitor(withEmptyKey)
		}
		if err := dbFile.Each(ctx, index.buckets[name], visit); err != nil {
			return nil, i18n.Errorf("bucket %q: %w", name, err)
		}
	}
	if err := index.finish(ctx); err != nil {
		return nil, err
	}
	if _, ok := index.buckets[string(schema.Key.Name())]; !ok {
		return nil, bolt.NewDefect(-1, "the db has no \"key\" bucket, so it was not written by etcd")
	}
	return index, nil
}

// visitor returns the visitor for the key bucket. The caller must call finish after the walk.
func (s *liveIndex) visitor(withEmptyKey bool) bolt.Visitor {
	return func(at bolt.Location, key, value []byte) error {
		r, err := parseRevision(key)
		if err != nil {
			return bolt.NewDefect(s.file.Offset(at), "%v", err)
		}
		rec, err := parseRecord(value)
		if err != nil {
			return bolt.NewDefect(s.file.Offset(at), "revision %d cannot be decoded: %v", r.main, err)
		}
		if at.Page > math.MaxUint32 || s.records == math.MaxUint32-1 {
			return i18n.Errorf("the db is too large: page %d, %d {record|records}", at.Page, s.records)
		}
		if n := len(s.leaves); n == 0 || s.leaves[n-1].page != uint32(at.Page) { // the first element may be damaged
			s.leaves = append(s.leaves, leafSpan{page: uint32(at.Page)})
		}
		s.leaves[len(s.leaves)-1].count++
		s.records++
		s.latest = r
		if len(rec.key) == 0 && r.main <= s.atRevision {
			s.emptyKeyRecord = s.records
		}
		if r.main > s.atRevision || (len(rec.key) == 0 && !withEmptyKey) {
			return nil
		}
		return s.tracker.Add(rec.key, liveEvent{latestRecord{uint32(s.records), uint32(len(key) + len(value))}, r.tombstone, false})
	}
}

func (s *liveIndex) finish(ctx context.Context) error {
	err := s.tracker.Finish(ctx)
	if err == nil {
		s.tracker = nil
	}
	return err
}

// close releases the resources of an unfinished index.
func (s *liveIndex) close() {
	if s.tracker != nil {
		s.tracker.Close()
	}
}

// liveEvent is one record of a key, as passed to the tracker.
type liveEvent struct {
	latestRecord
	deleted, restored bool
}

// The following methods implement spill.Rules.

// Step makes e the latest record of its key.
func (s *liveIndex) Step(_ spill.KeyID, n *latestRecord, e liveEvent) error {
	if e.restored {
		*n = e.latestRecord
		return nil
	}
	if n.record > 0 {
		s.live.clear(int(n.record - 1))
		s.keys--
		s.bytes -= int64(n.size)
	}
	*n = latestRecord{}
	if !e.deleted {
		s.live.set(int(e.record - 1))
		s.keys++
		s.bytes += int64(e.size)
		*n = e.latestRecord
	}
	return nil
}

func (s *liveIndex) Restored(n latestRecord) liveEvent { return liveEvent{n, false, true} }

func (s *liveIndex) Pack(b []byte, e liveEvent) []byte {
	b = append(b, packFlags(e.deleted, e.restored))
	return binary.AppendUvarint(binary.AppendUvarint(b, uint64(e.record)), uint64(e.size))
}

func (s *liveIndex) Unpack(b []byte) (liveEvent, bool) {
	u := unpacker{b: b}
	var e liveEvent
	u.flags(&e.deleted, &e.restored)
	e.record, e.size = uint32(u.number()), uint32(u.number())
	return e, u.done()
}

func newLiveIndex(dbFile *bolt.File, at int64, dir string) *liveIndex {
	s := &liveIndex{file: dbFile, atRevision: at, spillDir: dir}
	s.tracker = spill.NewAsyncTracker(spill.NewTracker(s, dir, 0))
	if at == 0 {
		s.atRevision = math.MaxInt64
	}
	return s
}

// anyLive reports whether any record with an ordinal in [from, to) is live.
func (s *liveIndex) anyLive(from, to int) bool {
	for i := from; i < to; i++ {
		if s.live.has(i) {
			return true
		}
	}
	return false
}

// eachByKey calls visit for each live record in key order.
func (s *liveIndex) eachByKey(ctx context.Context, visit func(value []byte) error) error {
	sorter := spill.NewSorter(s.spillDir, keysInMemory)
	defer sorter.Close()
	err := s.eachLive(ctx, func(at bolt.Location, _, value []byte) error {
		rec, err := parseRecord(value)
		if err != nil {
			return err
		}
		return sorter.Add(rec.key, at)
	})
	if err != nil {
		return err
	}
	s.file.ReadAhead = false // key order means random access
	b := s.buckets[string(schema.Key.Name())]
	n := 0
	return sorter.Each(func(at bolt.Location) error {
		if n++; n%1024 == 0 && ctx.Err() != nil {
			return ctx.Err()
		}
		_, value, err := s.file.At(b, at)
		if err != nil {
			return err
		}
		return visit(value)
	})
}

// keysInMemory is how many bytes of keys and their locations are sorted in memory. Beyond that,
// sorted runs are spilled to an unlinked temporary file and merged.
const keysInMemory = 32 << 20
