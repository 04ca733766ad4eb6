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
	t wal.Tail
	// last holds the latest record of each key that the entries refer to, or that is attached to a
	// lease that they revoke.
	last    map[string]*lastRecord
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
func newForecast(ctx context.Context, l *wal.Log, db cluster.DB) *forecast {
	t, ok := l.After(db.ConsistentIndex)
	if !ok || !l.Intact || db.AuthEnabled || len(db.Alarms) > 0 {
		return nil
	}
	f := &forecast{t: t, last: map[string]*lastRecord{}, revoked: map[int64]bool{}}
	if f.t.Remaining() > maxForecast {
		return nil
	}
	name := func(key []byte) { f.last[string(key)] = &lastRecord{} }
	if err := f.t.Each(ctx, func(ref wal.Ref, raw wal.Entry) error {
		if ref.Revokes {
			f.revoked[wire.RevokedLease(raw.Data)] = true
		} else if ref.Writes {
			wire.EachKey(raw.Data, name)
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
	last := f.last[string(kv.key)]
	if last == nil {
		if !f.revoked[kv.lease] || r.tombstone {
			return nil
		}
		last = &lastRecord{}
		f.last[string(kv.key)] = last
	}
	if r.main < last.at.main || r.main == last.at.main && r.sub < last.at.sub {
		return nil
	}
	*last = lastRecord{at: r}
	if !r.tombstone {
		last.keyState = keyState{kv.create, r.main, kv.version, kv.lease}
	}
	return nil
}

// run simulates the entries on the collected state. It writes nothing.
func (f *forecast) run(ctx context.Context, p *bolt.File, db cluster.DB) {
	all, err := p.Buckets(ctx)
	if err != nil {
		return
	}
	a := &appender{p: p, keys: spill.NewTable[keyState](), bound: boundKeys{}, rev: db.Revision, compacted: -1}
	if a.rewritten, err = readBuckets(ctx, p, all, appenderBuckets()); err != nil {
		return
	}
	for id := range f.revoked {
		a.bound[id] = map[string]struct{}{}
	}
	for key, last := range f.last {
		if last.version > 0 {
			h, _ := a.keys.At([]byte(key))
			*h = last.keyState
			a.bound.move([]byte(key), 0, a.leaseOrZero(last.lease))
		}
	}
	err = f.t.Each(ctx, func(ref wal.Ref, raw wal.Entry) error {
		_, ok, err := a.apply(raw, ref.Index, ref.Term)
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
