package datadir

import (
	"context"
	"crypto/sha256"
	"slices"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/storage/schema"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/etcd/datadir/internal/bolt"
	"github.com/salvor-project/salvor/internal/etcd/datadir/internal/wal"
	"github.com/salvor-project/salvor/internal/etcd/datadir/internal/wire"
)

// checkCopiedSnapshot detects a db that is really a snapshot from another history, copied into the
// data dir. A restore restarts the raft indexes, so such a snapshot can have the same members and
// terms as the WAL and a plausible applied index. etcd would then skip entries that the snapshot
// never applied. Only the content reveals this.
//
// Neither etcd nor etcdutl leaves a db with a snapshot trailer, so dbs without one are not read.
// Read errors are ignored here, because other checks report them as damage.
func checkCopiedSnapshot(ctx context.Context, walLog *wal.Log, path string, db cluster.DB) []cluster.Damage {
	if _, trailer := splitTrailer(db.Size); !trailer {
		return nil
	}
	writes := compareWrites(ctx, walLog, path, db)
	restored := walLog.RestoredAt() > 0
	// A missing write proves a mismatch unless the request may have failed. Even then, a snapshot that
	// has none of a restored WAL's writes must be from before the restore.
	lacksWrite := writes.firstMissing > 0 && (!writes.mayHaveFailed || restored && writes.found == 0)
	// If a restored WAL is intact but ends before the snapshot's index, the snapshot must have at
	// least one of its writes.
	sharesNoWrite := !writes.reachesDB && walLog.Intact && restored && writes.puts > 0 && writes.found == 0
	var what i18n.Text
	switch {
	case lacksWrite:
		what = i18n.Textf("the db is a snapshot with applied index %d, but it lacks the write in WAL entry %d", db.ConsistentIndex, writes.firstMissing)
	case sharesNoWrite:
		what = i18n.Textf("the db is a snapshot with applied index %d, but it contains none of the WAL's writes", db.ConsistentIndex)
	default:
		return nil
	}
	return []cluster.Damage{cluster.NewDamage(cluster.DamageOtherLog, walLog.Dir, -1, what)}
}

// Relation is what the writes in a snapshot and in a WAL prove about their histories.
type Relation int

const (
	// Undecided means that nothing is proven.
	Undecided Relation = iota
	// SameHistory means that the snapshot has writes of the WAL, and lacks none that it must have.
	SameHistory
	// Forked means that they have different writes, up to an index that both have reached.
	Forked
)

// CompareHistories compares each snapshot's data with the writes in a WAL. Member IDs, terms
// and indexes cannot tell histories apart: a restore or a reverted disk uses them again.
// A relation is unknown if the WAL cannot be read, or if open fails. open must call read with the path of
// the snapshot as a plain file.
func CompareHistories(ctx context.Context, walDir string, snapshots []cluster.SnapshotFacts, open func(path string, read func(plain string)) error) []cluster.Known[Relation] {
	l, err := wal.Read(ctx, walDir, false)
	out := slices.Repeat([]cluster.Known[Relation]{cluster.From(Undecided, err)}, len(snapshots))
	if err != nil {
		return out
	}
	for i, s := range snapshots {
		var writes writeComparison
		if err := open(s.Path, func(plain string) { writes = compareWrites(ctx, l, plain, s.DB.Value) }); err != nil {
			out[i] = cluster.From(Undecided, err)
			continue
		}
		// The histories differ if the snapshot has a write that the WAL lacks, or lacks one that cannot
		// have failed. Either is proof only if the WAL reaches the snapshot's applied index.
		diverges := writes.foreignWrite || writes.firstMissing > 0 && !writes.mayHaveFailed
		switch {
		case writes.reachesDB && diverges:
			out[i].Value = Forked
		case writes.firstMissing == 0 && writes.found > 0:
			out[i].Value = SameHistory
		}
	}
	return out
}

// writeComparison is the result of looking for a WAL's writes in a db. The zero value proves nothing.
type writeComparison struct {
	// reachesDB means that the WAL extends to the db's applied index. mayHaveFailed means that auth or an
	// alarm may have rejected requests.
	reachesDB, mayHaveFailed bool
	// firstMissing is the first entry whose write the db provably lacks, or 0.
	firstMissing uint64
	// puts counts the keys whose last write in the WAL is a put, and found those that the db has.
	puts, found int
	// foreignWrite means that the db has a write from the WAL, and a later one that is not in the WAL.
	foreignWrite bool
}

// compareWrites looks in the db for the WAL's writes up to the db's applied index.
func compareWrites(ctx context.Context, walLog *wal.Log, path string, db cluster.DB) writeComparison {
	t, reachesDB := walLog.Around(db.ConsistentIndex)
	last := db.ConsistentIndex
	if !reachesDB {
		last = min(last, t.Last(), walLog.Commit())
	}
	expected := expectedWrites{keys: map[string]*expectedWrite{}, values: map[[sha256.Size]byte]bool{}, mayHaveFailed: db.AuthEnabled || len(db.Alarms) > 0}
	if last < t.Next || expected.collect(ctx, t, last) != nil || len(expected.keys) == 0 || expected.readDB(ctx, path) != nil {
		return writeComparison{}
	}
	lacking, puts, found := expected.compare(reachesDB, db.CompactRevision > 0)
	foreignWrite := found > 0 && !expected.reusesValues && !expected.values[sha256.Sum256(expected.newestValue)]
	return writeComparison{reachesDB, expected.mayHaveFailed, lacking, puts, found, foreignWrite}
}

// expectedWrites is what a db must contain, key by key, if it applied a WAL's entries.
type expectedWrites struct {
	keys map[string]*expectedWrite
	// lastRangeDelete is the index of the last range delete, and lastRevoke that of the last lease
	// revocation. Both can delete keys that they do not name.
	lastRangeDelete, lastRevoke uint64
	// mayHaveFailed means that an alarm or missing permissions may have rejected a request.
	mayHaveFailed bool
	// values holds the hashes of all values in the WAL. reusesValues means that a put kept a previous
	// value.
	values       map[[sha256.Size]byte]bool
	reusesValues bool
	// newestValue is the last value stored in the db.
	newestValue []byte
}

// expectedWrite is a key's last write in the WAL, together with the key's state in the db.
type expectedWrite struct {
	index uint64
	// predictable means that the write succeeds whenever its guard holds. guard is as in walstream.Write.Guard.
	predictable, isPut bool
	guard              int64
	value              [sha256.Size]byte
	// mod is the key's mod revision in the db, or 0 if it does not exist. valueFound means that some
	// revision of the key in the db has the value.
	mod        int64
	valueFound bool
}

// collect records the writes of the entries up to index last.
func (c *expectedWrites) collect(ctx context.Context, tail wal.Tail, last uint64) error {
	return tail.Each(ctx, func(ref wal.Ref, raw wal.Entry) error {
		if ref.Index > last || len(raw.Data) == 0 {
			return nil
		}
		req, _, err := wire.Unmarshal(raw.Data)
		switch {
		case err != nil || req == nil: // a membership change or a v2 request
		case ref.Revokes:
			c.lastRevoke = ref.Index
		case req.AuthDisable != nil, req.GetAlarm().GetAction() != etcdserverpb.AlarmRequest_GET:
			c.mayHaveFailed = true
		case ref.Writes:
			c.addWrite(expectedWrite{index: ref.Index, predictable: true, guard: -1}, req.GetPut(), req.GetDeleteRange(), req.GetTxn())
		}
		return nil
	})
}

// addWrite records w as the last write of each key in a request. At most one of put, del and txn is set.
func (c *expectedWrites) addWrite(w expectedWrite, put *etcdserverpb.PutRequest, del *etcdserverpb.DeleteRangeRequest, txn *etcdserverpb.TxnRequest) {
	switch {
	case put != nil:
		w.isPut, w.value = true, sha256.Sum256(put.Value)
		w.predictable = w.predictable && put.Lease == 0 && !put.IgnoreValue && !put.IgnoreLease
		c.keys[string(put.Key)], c.values[w.value] = &w, true
		c.reusesValues = c.reusesValues || put.IgnoreValue
	case del != nil && len(del.RangeEnd) > 0:
		c.lastRangeDelete = w.index
	case del != nil:
		c.keys[string(del.Key)] = &w
	case txn != nil:
		guard, ok := guardOf(txn)
		w.predictable, w.guard = w.predictable && ok, guard
		for _, ops := range [][]*etcdserverpb.RequestOp{txn.Success, txn.Failure} {
			for _, op := range ops {
				c.addWrite(w, op.GetRequestPut(), op.GetRequestDeleteRange(), op.GetRequestTxn())
			}
			w.predictable = false // for the failure branch
		}
	}
}

// guardOf returns the guard of a transaction in the form that Kubernetes uses: a single write,
// conditional on the mod revision of the same key.
func guardOf(txn *etcdserverpb.TxnRequest) (revision int64, ok bool) {
	if len(txn.Compare) != 1 || len(txn.Success) != 1 || len(txn.Compare[0].RangeEnd) > 0 {
		return 0, false
	}
	key := txn.Success[0].GetRequestPut().GetKey()
	if key == nil {
		key = txn.Success[0].GetRequestDeleteRange().GetKey()
	}
	c := txn.Compare[0]
	return c.GetModRevision(), c.Target == etcdserverpb.Compare_MOD && c.Result == etcdserverpb.Compare_EQUAL && string(c.Key) == string(key)
}

// readDB records the state of the expected keys in the db at path.
func (c *expectedWrites) readDB(ctx context.Context, path string) error {
	dbFile, err := bolt.Open(path)
	if err != nil {
		return err
	}
	defer dbFile.Close()
	buckets, err := dbFile.Buckets(ctx)
	if err != nil {
		return err
	}
	return dbFile.Each(ctx, buckets[string(schema.Key.Name())], func(_ bolt.Location, key, value []byte) error {
		r, err := parseRevision(key)
		if err != nil {
			return err
		}
		kv, err := parseRecord(value)
		if !r.tombstone && len(kv.key) > 0 { // a revision bump leaves a record without a key
			c.newestValue = append(c.newestValue[:0], kv.value...)
		}
		switch w := c.keys[string(kv.key)]; {
		case w == nil:
		case r.tombstone:
			w.mod = 0
		default:
			w.mod, w.valueFound = r.main, w.valueFound || w.isPut && sha256.Sum256(kv.value) == w.value
		}
		return err
	})
}

// compare returns the first entry whose write the db provably lacks, the number of puts, and how many
// of them the db has. Compaction keeps only a key's last write, and which write that is can be known
// only if the WAL reaches the db's applied index.
func (c *expectedWrites) compare(reachesDB, compacted bool) (lacking uint64, puts, found int) {
	for _, w := range c.keys {
		if !w.predictable {
			continue
		}
		if w.isPut {
			puts++
		}
		isFinal, lacks := reachesDB && w.index > c.lastRangeDelete, false // final: no later put or delete affects the key
		switch {
		case w.valueFound:
			found++
		case w.guard > 0:
			lacks = w.mod == w.guard // the guard still holds, so the write would have succeeded
		case w.guard == 0: // the key had to be absent, and it still is
			lacks = w.isPut && w.mod == 0 && isFinal && w.index > c.lastRevoke
		case w.isPut:
			lacks = isFinal || !compacted
		default: // an unconditional delete
			lacks = reachesDB && w.mod > 0
		}
		if lacks && (lacking == 0 || w.index < lacking) {
			lacking = w.index
		}
	}
	return lacking, puts, found
}
