package datadir

import (
	"context"
	"crypto/sha256"
	"fmt"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/storage/schema"
)

// planted holds a snapshot that lies in the place of a db against the log. Its applied
// index may be that of an earlier life with the same members and terms, since a restore
// counts anew: etcd then passes over entries that the snapshot has never seen. Only the
// content tells that.
//
// etcd and etcdutl leave no db with a snapshot's trailer, so no other is read. What
// cannot be read is damage of another kind, and nothing is said of it here.
func (l *walLog) planted(ctx context.Context, path string, db cluster.DB) []cluster.Damage {
	if _, trailer := bodyOf(db.Size); !trailer {
		return nil
	}
	h := l.heldBy(ctx, path, db)
	restored := l.restoredAt() > 0
	var what string
	switch {
	case h.lacking > 0 && (!h.barred || restored && h.found == 0):
		what = fmt.Sprintf("the db is a snapshot that says it has applied entry %d, but it lacks the write of the log's entry %d", db.ConsistentIndex, h.lacking)
	case !h.reaches && l.whole && restored && h.puts > 0 && h.found == 0:
		what = fmt.Sprintf("the db is a snapshot that says it has applied entry %d, but it holds none of the log's writes", db.ConsistentIndex)
	default:
		return nil
	}
	return []cluster.Damage{{Kind: cluster.DamageOtherLog, File: l.dir, Offset: -1, What: what}}
}

// Relation is what the writes in a snapshot and in a WAL prove about their histories.
type Relation int

const (
	// Undecided means that nothing is proven, as when a file cannot be read.
	Undecided Relation = iota
	// SameHistory means that the snapshot has writes of the WAL, and lacks none that it must have.
	SameHistory
	// Forked means that they have different writes, up to an index that both have reached.
	Forked
)

// CompareHistories compares each snapshot's data with the writes in a WAL. Member IDs, terms
// and indexes cannot tell histories apart: a restore or a reverted disk uses them again.
func CompareHistories(ctx context.Context, walDir string, snapshots []cluster.SnapshotFacts) []Relation {
	out := make([]Relation, len(snapshots))
	l, err := readWAL(ctx, walDir, false)
	if err != nil || len(l.runs) == 0 {
		return out
	}
	for i, s := range snapshots {
		switch h := l.heldBy(ctx, s.Path, s.DB.Value); {
		case h.reaches && (h.foreignWrite || h.lacking > 0 && !h.barred):
			out[i] = Forked
		case h.lacking == 0 && h.found > 0:
			out[i] = SameHistory
		}
	}
	return out
}

// held is how much of a log a db has; the zero value says nothing.
type held struct {
	// reaches tells that the log goes as far as the db, barred that requests may have failed.
	reaches, barred bool
	// lacking is the first entry that the db cannot have applied.
	lacking uint64
	// puts are the last writes of the log's keys, found those that the db has.
	puts, found int
	// foreignWrite means that the db has a write of the log, and a later one that is not in the log.
	foreignWrite bool
}

// heldBy looks into a db for what the log wrote up to the entry that the db says it has applied.
func (l *walLog) heldBy(ctx context.Context, path string, db cluster.DB) held {
	r, reaches := l.from(db.ConsistentIndex)
	last := db.ConsistentIndex
	if !reaches {
		r = l.runs[0]
		last = min(last, r.last(), l.hard.GetCommit())
	}
	c := claims{keys: map[string]*claim{}, values: map[[sha256.Size]byte]bool{}, barred: db.AuthEnabled || len(db.Alarms) > 0}
	if last <= r.base || c.collect(ctx, tail{log: l, run: r, next: r.base + 1}, last) != nil || len(c.keys) == 0 || c.look(ctx, path) != nil {
		return held{}
	}
	lacking, puts, found := c.judge(reaches, db.CompactRevision > 0)
	return held{reaches, c.barred, lacking, puts, found, found > 0 && !c.reusesValues && !c.values[sha256.Sum256(c.newest)]}
}

// claims is what applied entries say of a db, key by key.
type claims struct {
	keys map[string]*claim
	// swept is the last entry that may have deleted keys which it does not name,
	// revoked the last that ended a lease.
	swept, revoked uint64
	// barred tells that an alarm or a lack of rights may have made a request fail.
	barred bool
	// values are the hashes of all values in the log. With reusesValues, a put has kept an earlier one.
	values       map[[sha256.Size]byte]bool
	reusesValues bool
	// newest is the last value that the db has stored.
	newest []byte
}

// claim is the last write of a key in the log, and what the db has of that key.
type claim struct {
	index uint64
	// plain tells a write that depends on nothing but its guard, which is as in Write.
	plain, put bool
	guard      int64
	value      [sha256.Size]byte
	// mod is the revision of the key in the db, 0 where it does not exist; seen tells that
	// it has had the value.
	mod  int64
	seen bool
}

// collect notes the entries up to one.
func (c *claims) collect(ctx context.Context, t tail, last uint64) error {
	return t.each(ctx, func(ref entryRef, raw rawEntry) error {
		if ref.index > last || len(raw.data) == 0 {
			return nil
		}
		req, _, err := unmarshalRequest(raw.data)
		switch {
		case err != nil || req == nil: // a change of the membership
		case ref.revokes:
			c.revoked = ref.index
		case req.AuthDisable != nil, req.GetAlarm().GetAction() != etcdserverpb.AlarmRequest_GET:
			c.barred = true
		case ref.writes:
			c.note(claim{index: ref.index, plain: true, guard: -1}, req.GetPut(), req.GetDeleteRange(), req.GetTxn())
		}
		return nil
	})
}

func (c *claims) note(w claim, put *etcdserverpb.PutRequest, del *etcdserverpb.DeleteRangeRequest, txn *etcdserverpb.TxnRequest) {
	switch {
	case put != nil:
		w.put, w.value = true, sha256.Sum256(put.Value)
		w.plain = w.plain && put.Lease == 0 && !put.IgnoreValue && !put.IgnoreLease
		c.keys[string(put.Key)], c.values[w.value] = &w, true
		c.reusesValues = c.reusesValues || put.IgnoreValue
	case del != nil && len(del.RangeEnd) > 0:
		c.swept = w.index
	case del != nil:
		c.keys[string(del.Key)] = &w
	case txn != nil:
		guard, ok := guardOf(txn)
		w.plain, w.guard = w.plain && ok, guard
		for _, ops := range [][]*etcdserverpb.RequestOp{txn.Success, txn.Failure} {
			for _, op := range ops {
				c.note(w, op.GetRequestPut(), op.GetRequestDeleteRange(), op.GetRequestTxn())
			}
			w.plain = false
		}
	}
}

// guardOf reads a transaction as Kubernetes makes them: one write, if its key was last
// changed at a revision.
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

// look reads what a db has of the keys.
func (c *claims) look(ctx context.Context, path string) error {
	p, err := openPages(path)
	if err != nil {
		return err
	}
	defer p.close()
	all, err := p.buckets(ctx)
	if err != nil {
		return err
	}
	return p.each(ctx, all[string(schema.Key.Name())], func(_ place, key, value []byte) error {
		r, err := parseRevision(key)
		if err != nil {
			return err
		}
		kv, err := parseRecord(value)
		if !r.tombstone && len(kv.key) > 0 { // raising the revision leaves a record without a key
			c.newest = append(c.newest[:0], kv.value...)
		}
		switch w := c.keys[string(kv.key)]; {
		case w == nil:
		case r.tombstone:
			w.mod = 0
		default:
			w.mod, w.seen = r.main, w.seen || w.put && sha256.Sum256(kv.value) == w.value
		}
		return err
	})
}

// judge gives the first entry that the db cannot have applied, and counts the puts and
// those of them that it has. A compaction keeps the last write of a key; which that is,
// is known only where the log reaches as far as the db.
func (c *claims) judge(reaches, compacted bool) (lacking uint64, puts, found int) {
	for _, w := range c.keys {
		if !w.plain {
			continue
		}
		if w.put {
			puts++
		}
		last, lacks := reaches && w.index > c.swept, false
		switch {
		case w.seen:
			found++
		case w.guard > 0:
			lacks = w.mod == w.guard // it would have gone through, and has changed nothing
		case w.guard == 0:
			lacks = w.put && w.mod == 0 && last && w.index > c.revoked
		case w.put:
			lacks = last || !compacted
		default:
			lacks = reaches && w.mod > 0
		}
		if lacks && (lacking == 0 || w.index < lacking) {
			lacking = w.index
		}
	}
	return lacking, puts, found
}
