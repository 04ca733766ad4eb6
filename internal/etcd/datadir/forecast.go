package datadir

import (
	"context"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/etcd/datadir/internal/bolt"
	"github.com/salvor-project/salvor/internal/etcd/datadir/internal/spill"
	"github.com/salvor-project/salvor/internal/etcd/datadir/internal/wal"
	"github.com/salvor-project/salvor/internal/etcd/datadir/internal/wire"
)

// maxForecast limits how many entries a forecast simulates. A db is normally only a few seconds
// behind its WAL.
const maxForecast = 100_000

// forecast computes how many revisions etcd will add when it replays a WAL on its db at startup.
// Counting entries is not enough: most are conditional transactions, and those that lose a conflict
// change nothing. So it simulates them against the state of the keys that they refer to.
type forecast struct {
	tail wal.Tail
	// latest holds the latest record of each key that the entries refer to, or that is attached to a
	// lease that they revoke.
	latest  map[string]*lastRecord
	revoked map[int64]bool
	// revisions is the result, and exact reports whether it is valid.
	revisions int64
	exact     bool
}

// lastRecord is a key's state and the revision of its latest record, which may be a tombstone.
type lastRecord struct {
	at revision
	keyState
}

// newForecast collects the keys and leases used by the entries that db has not applied. It returns
// nil if an exact count is not possible.
func newForecast(ctx context.Context, walLog *wal.Log, db cluster.DB) *forecast {
	t, ok := walLog.After(db.ConsistentIndex)
	if !ok || !walLog.Intact || db.AuthEnabled || len(db.Alarms) > 0 {
		return nil
	}
	f := &forecast{tail: t, latest: map[string]*lastRecord{}, revoked: map[int64]bool{}}
	if f.tail.Remaining() > maxForecast {
		return nil
	}
	trackKey := func(key []byte) { f.latest[string(key)] = &lastRecord{} }
	if err := f.tail.Each(ctx, func(ref wal.Ref, raw wal.Entry) error {
		if ref.Revokes {
			f.revoked[wire.RevokedLease(raw.Data)] = true
		} else if ref.Writes {
			wire.EachKey(raw.Data, trackKey)
		}
		return nil
	}); err != nil {
		return nil
	}
	return f
}

// visit is called for each record in the key bucket, and keeps those that the simulation needs.
func (f *forecast) visit(_ bolt.Location, key, value []byte) error {
	r, err := parseRevision(key)
	if err != nil {
		return nil // the check reports this
	}
	kv, err := parseRecord(value)
	if err != nil {
		return nil
	}
	last := f.latest[string(kv.key)]
	if last == nil {
		if !f.revoked[kv.lease] || r.tombstone {
			return nil
		}
		last = &lastRecord{}
		f.latest[string(kv.key)] = last
	}
	if r.main < last.at.main || r.main == last.at.main && r.sub < last.at.sub { // older than the one kept
		return nil
	}
	*last = lastRecord{at: r}
	if !r.tombstone {
		last.keyState = keyState{kv.create, r.main, kv.version, kv.lease}
	}
	return nil
}

// run simulates the entries on the collected state. It writes nothing.
func (f *forecast) run(ctx context.Context, dbFile *bolt.File, db cluster.DB) {
	buckets, err := dbFile.Buckets(ctx)
	if err != nil {
		return
	}
	a := &appender{source: dbFile, keys: spill.NewTable[keyState](), leaseKeys: keysByLease{}, rev: db.Revision, compacted: -1}
	if a.rewritten, err = readBuckets(ctx, dbFile, buckets, appenderBuckets()); err != nil {
		return
	}
	for id := range f.revoked {
		a.leaseKeys[id] = map[string]struct{}{}
	}
	for key, last := range f.latest {
		if last.version > 0 {
			h, _ := a.keys.At([]byte(key))
			*h = last.keyState
			a.leaseKeys.move([]byte(key), 0, a.leaseOrZero(last.lease))
		}
	}
	err = f.tail.Each(ctx, func(ref wal.Ref, raw wal.Entry) error {
		_, ok, err := a.apply(raw, ref.Index, ref.Term)
		// An entry that the appender cannot simulate matters only if it can change the number of revisions.
		if err == nil && !ok && (ref.Writes || mayBlockWrites(raw.Data)) {
			err = errNeedsApplier
		}
		return err
	})
	f.revisions, f.exact = a.rev-db.Revision, err == nil
}

// mayBlockWrites reports whether a request could make later ones fail, by enabling auth or raising
// an alarm.
func mayBlockWrites(data []byte) bool {
	req, _, err := wire.Unmarshal(data)
	return err != nil || req == nil || req.AuthEnable != nil || req.Alarm != nil
}

// leaseOrZero returns id if that lease exists, and otherwise 0: etcd attaches no key to an unknown
// lease.
func (a *appender) leaseOrZero(id int64) int64 {
	if a.leaseExists(id) {
		return id
	}
	return 0
}
