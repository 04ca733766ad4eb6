package datadir

import (
	"bytes"
	"cmp"
	"context"
	"maps"
	"os"
	"slices"

	"go.etcd.io/etcd/server/v3/storage/schema"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/etcd/datadir/internal/bolt"
	"github.com/salvor-project/salvor/internal/etcd/datadir/internal/spill"
)

// write writes a compacted db with the latest record of each key, and classifies each object as
// proven or probable in the report.
func (sc *pageReader) write(ctx context.Context, path string) error {
	contents := sc.readOtherBuckets(ctx)
	sc.setBounds(contents[string(schema.Meta.Name())])
	if len(sc.records) == 0 {
		return i18n.Errorf("no page in the file contains key records")
	}
	sc.countMissing()
	live, err := sc.findLive(ctx)
	if err != nil {
		return err
	}
	f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	defer f.Close()
	w := bolt.NewWriter(ctx, f, sc.report.PageSize, sc.meter.addInt)
	t := w.NewTree(string(schema.Key.Name()))
	certain, leases := sc.certainFrom(), contents[string(schema.Lease.Name())]
	for i := range sc.records {
		if !live.has(i) {
			continue
		}
		key, value, err := sc.read(sc.records[i])
		if err != nil {
			return err
		}
		sc.classify(sc.records[i], value, certain)
		if err := t.Add(key, sc.detachLostLease(value, leases)); err != nil {
			return err
		}
	}
	if err := t.Finish(); err != nil {
		return err
	}
	meta := contents[string(schema.Meta.Name())]
	for _, name := range [][]byte{schema.ScheduledCompactKeyName, schema.FinishedCompactKeyName} {
		meta[string(name)] = revision{main: sc.report.Revision}.bytes()
	}
	return finishDB(w, contents, 1)
}

// readOtherBuckets reads every bucket except the key bucket. A bucket that cannot be read completely is
// reported as lost.
func (sc *pageReader) readOtherBuckets(ctx context.Context) map[string]smallBucket {
	contents := map[string]smallBucket{string(schema.Meta.Name()): {}}
	for _, name := range slices.Sorted(maps.Keys(sc.buckets)) {
		if name == string(schema.Key.Name()) {
			continue
		}
		m, err := readBucket(ctx, sc.file, sc.buckets, []byte(name))
		if err != nil {
			sc.report.LostBuckets = append(sc.report.LostBuckets, name)
			continue
		}
		contents[name] = m
	}
	if sc.buckets == nil {
		sc.report.LostBuckets = []string{"all but key"}
	}
	return contents
}

// setBounds determines the db's applied index and revision range, and drops the records that the db no
// longer or never contained.
func (sc *pageReader) setBounds(meta smallBucket) {
	r := &sc.report
	sc.mergeLost()
	r.Index, r.Term = bigEndian(meta[string(schema.MetaConsistentIndexKeyName)]), bigEndian(meta[string(schema.MetaTermKeyName)])
	r.CompactRevision = max(int64(bigEndian(meta[string(schema.FinishedCompactKeyName)])), int64(bigEndian(meta[string(schema.ScheduledCompactKeyName)])))
	// The applied index can be trusted only if the end of the key bucket was readable. A stale root
	// must also have an intact tree and no later records, or the db had moved on since that root.
	rootIsCurrent := r.Tree == "newest" || r.Broken == 0 && sc.latestRevision() <= sc.treeEnd
	r.IndexProven = sc.treeEnd > 0 && r.Index > 0 && rootIsCurrent
	if r.IndexProven {
		sc.records = slices.DeleteFunc(sc.records, func(f foundRecord) bool {
			// Records after the end of the tree are from a transaction that never committed.
			uncommitted := f.revision.main > sc.treeEnd
			// A record outside the tree was compacted, unless the tree is broken at its revision.
			compacted := f.stray && !sc.isLost(f.revision.main)
			return uncommitted || compacted
		})
	}
	r.LostRanges = sc.lost[:min(len(sc.lost), MaxPageList)]
	r.Revision = max(1, r.CompactRevision)
	if n := len(sc.records); n > 0 {
		r.Revision = max(r.Revision, sc.records[n-1].revision.main)
	}
}

// mergeLost sorts the lost ranges and merges those that overlap. A Last of 0 means no upper bound.
func (sc *pageReader) mergeLost() {
	slices.SortFunc(sc.lost, func(a, b RevisionRange) int { return cmp.Compare(a.First, b.First) })
	merged := sc.lost[:0]
	for _, l := range sc.lost {
		if n := len(merged); n > 0 && (merged[n-1].Last == 0 || l.First <= merged[n-1].Last) {
			if last := &merged[n-1].Last; *last != 0 && (l.Last == 0 || l.Last > *last) {
				*last = l.Last
			}
			continue
		}
		merged = append(merged, l)
	}
	sc.lost = merged
}

// isLost reports whether a broken page may have contained the revision.
func (sc *pageReader) isLost(main int64) bool {
	i, same := slices.BinarySearchFunc(sc.lost, main, func(l RevisionRange, main int64) int { return cmp.Compare(l.First, main) })
	if same {
		return true
	}
	return i > 0 && (sc.lost[i-1].Last == 0 || main <= sc.lost[i-1].Last)
}

// countMissing finds the revisions after the compaction for which no record was found. Each of those
// revisions must have had at least one.
func (sc *pageReader) countMissing() {
	addMissing := func(first, last int64) {
		if last != 0 {
			sc.report.Missing += last - first + 1
		}
		sc.report.MissingRanges = append(sc.report.MissingRanges, RevisionRange{first, last})
	}
	previous := max(sc.report.CompactRevision, 1)
	for _, f := range sc.records {
		if f.revision.main > previous+1 {
			addMissing(previous+1, f.revision.main-1)
		}
		previous = max(previous, f.revision.main)
	}
	if !sc.report.IndexProven {
		addMissing(previous+1, 0)
	}
}

// certainFrom returns the revision from which no record is missing. If a key's latest recovered record
// is at or after it, the key has no newer record. It must be called after findLive.
func (sc *pageReader) certainFrom() int64 {
	from := sc.damagedKeyRevision
	for _, m := range sc.report.MissingRanges {
		from = max(from, cmp.Or(m.Last, sc.report.Revision)+1)
	}
	// A transaction can span several leaves, so a lost leaf need not leave a gap. Below a
	// broken branch, there is no telling whether all leaves were found.
	for _, l := range sc.lost {
		from = max(from, cmp.Or(l.Last, sc.report.Revision+1))
	}
	if n := len(sc.report.MissingRanges); n > MaxPageList {
		sc.report.MissingRanges = sc.report.MissingRanges[n-MaxPageList:]
	}
	return from
}

// findLive marks the latest record of each key that is not deleted. It uses only the first copy of a
// record, and counts a conflict if another copy differs.
func (sc *pageReader) findLive(ctx context.Context) (bitmap, error) {
	var live bitmap
	keys := spill.NewTable[uint32]()
	var firstValue []byte
	firstCopy := 0
	for i, f := range sc.records {
		if i%1024 == 0 && ctx.Err() != nil {
			return nil, ctx.Err()
		}
		key, value, err := sc.read(f)
		if err != nil {
			return nil, err
		}
		if i > 0 && f.revision.compare(sc.records[firstCopy].revision) == 0 {
			if !bytes.Equal(firstValue, value) {
				sc.report.Conflicts++
				sc.records[firstCopy].suspect = true
			}
			continue
		}
		firstCopy = i
		firstValue = append(firstValue[:0], value...)
		sc.report.Records++
		if f.stray {
			sc.report.StrayRecords++
		}
		if len(key) == 18 || len(value) > 0 { // a tombstone or a put, not the empty record of a revision bump
			sc.trackLatest(&live, keys, i, value)
		}
	}
	return live, nil
}

// trackLatest marks record i in live as its key's current value, and unmarks the previous one. A
// tombstone leaves none marked. keys maps each key to its marked record's number plus one.
func (sc *pageReader) trackLatest(live *bitmap, keys *spill.Table[uint32], i int, value []byte) {
	rec, err := parseRecord(value)
	if err != nil {
		return
	}
	if f := sc.records[i]; f.suspect && slices.Contains(rec.key, 0) {
		sc.damagedKeyRevision = f.revision.main
	}
	n, _ := keys.At(rec.key)
	if *n > 0 {
		live.clear(int(*n - 1))
	}
	*n = 0
	if !sc.records[i].revision.tombstone {
		live.set(i)
		*n = uint32(i + 1)
	}
}

// read reads a record from the file again.
func (sc *pageReader) read(f foundRecord) (key, value []byte, err error) {
	b := sc.buckets[string(schema.Key.Name())]
	if f.stray || uint64(f.page) != b.Parent {
		b = bolt.Bucket{Root: 1} // any bucket that is not inline makes At read the page itself
	}
	return sc.file.At(b, bolt.Location{Page: uint64(f.page), Index: int(f.index)})
}

// detachLostLease removes the lease from a record if that lease no longer exists.
func (sc *pageReader) detachLostLease(value []byte, leases smallBucket) []byte {
	rec, err := parseRecord(value)
	if err != nil || rec.lease == 0 || leases[leaseKey(rec.lease)] != nil {
		return value
	}
	sc.report.Unbound++
	rec.lease = 0
	return rec.appendTo(nil)
}

// classify counts an object as proven or probable.
func (sc *pageReader) classify(f foundRecord, value []byte, certain int64) {
	main := f.revision.main
	// An unreachable record from before the compaction may be one that the compaction removed.
	notCompacted := !f.stray || main > sc.report.CompactRevision
	if !f.suspect && main >= certain && notCompacted {
		sc.report.Proven++
		return
	}
	sc.report.Probable++
	if rec, err := parseRecord(value); err == nil && len(sc.report.ProbableKeys) < MaxPageList {
		sc.report.ProbableKeys = append(sc.report.ProbableKeys, cluster.PrintableKey(string(rec.key)))
	}
}
