package datadir

import (
	"context"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"google.golang.org/protobuf/encoding/protowire"
)

// maxForecast is how many entries are looked at one by one: etcd's db is not further
// behind its log than the entries of some seconds.
const maxForecast = 100_000

// forecast tells how many revisions a log makes on its db when etcd starts. Most
// entries are transactions that hold a guard against what is there, and those of
// controllers that conflict change nothing: only the keys that they name can tell.
type forecast struct {
	t tail
	// last is the newest record of each key that the entries name, or that is bound
	// to a lease which they end.
	last    map[string]*lastRecord
	revoked map[int64]bool
	// made counts the revisions, known tells that it is exact.
	made  int64
	known bool
}

// lastRecord is a key's history with the revision that tells it; tombstones count.
type lastRecord struct {
	at revision
	history
}

// newForecast notes what the entries behind a db's will ask for; nil when there is
// nothing that could be told exactly.
func newForecast(ctx context.Context, l *walLog, db cluster.DB) *forecast {
	r, ok := l.from(db.ConsistentIndex)
	if !ok || !l.whole || db.AuthEnabled || len(db.Alarms) > 0 {
		return nil
	}
	f := &forecast{t: tail{log: l, run: r, next: db.ConsistentIndex + 1}, last: map[string]*lastRecord{}, revoked: map[int64]bool{}}
	if f.t.left() > maxForecast {
		return nil
	}
	name := func(key []byte) { f.last[string(key)] = &lastRecord{} }
	if err := f.t.each(ctx, func(ref entryRef, raw rawEntry) error {
		if ref.revokes {
			f.revoked[revokedLease(raw.data)] = true
		} else if ref.writes {
			eachNamed(raw.data, name)
		}
		return nil
	}); err != nil {
		return nil
	}
	return f
}

// eachNamed gives the keys that a request asks for or changes, as far as an appender
// understands it.
func eachNamed(data []byte, name func(key []byte)) {
	r, plain := parseRequest(data)
	if !plain {
		return
	}
	put := func(b []byte) {
		if p, ok := parsePut(b); ok {
			name(p.key)
		}
	}
	remove := func(b []byte) {
		if key, ok := parseDelete(b); ok {
			name(key)
		}
	}
	switch r.field {
	case fieldPut:
		put(r.body)
	case fieldDeleteRange:
		remove(r.body)
	case fieldTxn:
		_ = eachField(r.body, func(part protowire.Number, b []byte) {
			_ = eachField(b, func(field protowire.Number, inner []byte) {
				switch {
				case part == txnCompare && field == compareKey:
					name(inner)
				case part != txnCompare && field == opPut:
					put(inner)
				case part != txnCompare && field == opDeleteRange:
					remove(inner)
				}
			})
		})
	}
}

// see notes a record of the key bucket.
func (f *forecast) see(_ place, key, value []byte) error {
	r, err := parseRevision(key)
	if err != nil {
		return nil // the check tells it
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
		last.history = history{kv.create, r.main, kv.version, kv.lease}
	}
	return nil
}

// run applies the entries to what was seen, and writes nothing.
func (f *forecast) run(ctx context.Context, p *pageFile, db cluster.DB) {
	all, err := p.buckets(ctx)
	if err != nil {
		return
	}
	a := &appender{p: p, own: map[string]smallBucket{}, keys: newKeyTable[history](), bound: boundKeys{}, rev: db.Revision, compacted: -1}
	for _, name := range appendable() {
		if a.own[string(name)], err = values(ctx, p, all, name); err != nil {
			return
		}
	}
	for id := range f.revoked {
		a.bound[id] = map[string]struct{}{}
	}
	for key, last := range f.last {
		if last.version > 0 {
			h, _ := a.keys.at([]byte(key))
			*h = last.history
			a.bound.move([]byte(key), 0, a.existing(last.lease))
		}
	}
	err = f.t.each(ctx, func(ref entryRef, raw rawEntry) error {
		_, ok, err := a.apply(raw, ref.index, ref.term)
		if err == nil && !ok && (ref.writes || stops(raw.data)) {
			err = errOthers
		}
		return err
	})
	f.made, f.known = a.rev-db.Revision, err == nil
}

// stops tells a request that may keep later ones from what they ask for: it switches
// users on, or raises an alarm.
func stops(data []byte) bool {
	req, _, err := unmarshalRequest(data)
	return err != nil || req == nil || req.AuthEnable != nil || req.Alarm != nil
}

// existing is a lease, or none where it does not exist: etcd binds nothing to it.
func (a *appender) existing(id int64) int64 {
	if a.leaseExists(id) {
		return id
	}
	return 0
}
