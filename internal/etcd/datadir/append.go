package datadir

import (
	"context"
	"encoding/binary"
	"errors"
	"maps"
	"math"
	"os"
	"slices"

	"github.com/coreos/go-semver/semver"
	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/lease"
	"go.etcd.io/etcd/server/v3/lease/leasepb"
	"go.etcd.io/etcd/server/v3/storage/schema"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/etcd/datadir/internal/bolt"
	"github.com/salvor-project/salvor/internal/etcd/datadir/internal/spill"
	"github.com/salvor-project/salvor/internal/etcd/datadir/internal/wal"
	"github.com/salvor-project/salvor/internal/etcd/datadir/internal/wire"
)

// appender is the fast path of WAL replay. It handles the requests that make up most of a WAL:
// puts, single-key deletes, transactions of those whose comparisons the key index can answer,
// leases and compactions. It appends their records to the db page by page, bypassing bbolt and
// etcd's storage layers, and stops at any other request so that etcd's own applier can continue.
//
// Its output must match that of server/storage/mvcc/kvstore_txn.go, server/etcdserver/txn and
// server/lease/lessor.go. TestAppenderMatchesApplier compares them.
type appender struct {
	source *bolt.File
	writer *bolt.Writer
	// tree is nil in an appender that only counts revisions. writeErr records a failed write to it.
	tree     *bolt.Tree
	writeErr error
	// rewritten holds the contents of the buckets that are written from scratch.
	rewritten map[string]smallBucket
	// keys is the key index. leaseKeys holds the keys attached to each lease that the WAL revokes.
	keys      *spill.Table[keyState]
	leaseKeys keysByLease
	// rev is the current revision, and sub the sub-revision of the next change in the transaction
	// being applied.
	rev, sub int64
	// compacted is the latest requested compaction revision, or -1 if there is none. compactionPending
	// means that the compacted records have not been removed yet.
	compacted         int64
	compactionPending bool
	// index and term identify the last applied entry.
	index, term  uint64
	appliedCount int
	scratch      wire.Txn // reused between transactions
}

// appenderBuckets returns the names of the buckets that an appender rewrites.
func appenderBuckets() [][]byte {
	return [][]byte{schema.Meta.Name(), schema.Cluster.Name(), schema.Lease.Name()}
}

// newAppender returns an appender that continues f, a copy of dbFile's pages, using the results of
// checking dbFile. It returns nil if auth is enabled or an alarm is active, because only etcd's own
// applier handles those states.
func newAppender(ctx context.Context, f *os.File, dbFile *bolt.File, db examinedDB) (*appender, error) {
	if db.AuthEnabled || len(db.Alarms) > 0 || db.checked.checker == nil {
		return nil, nil
	}
	a := &appender{source: dbFile, keys: db.checked.checker.keys, leaseKeys: keysByLease{}, rev: db.Revision, index: db.ConsistentIndex, term: db.Term}
	buckets, err := dbFile.Buckets(ctx)
	if err != nil {
		return nil, err
	}
	if a.writer, err = bolt.Extend(ctx, f, dbFile); err != nil {
		return nil, err
	}
	if a.rewritten, err = readBuckets(ctx, dbFile, buckets, appenderBuckets()); err != nil {
		return nil, err
	}
	if err := a.loadLeaseKeys(db.checked.checker.leaseKeys, buckets[string(schema.Key.Name())]); err != nil {
		return nil, err
	}
	meta := a.rewritten[string(schema.Meta.Name())]
	a.compacted = -1
	if v, ok := meta[string(schema.FinishedCompactKeyName)]; ok {
		a.compacted = int64(bigEndian(v))
	}
	if v, ok := meta[string(schema.ScheduledCompactKeyName)]; ok && int64(bigEndian(v)) > a.compacted {
		a.compacted, a.compactionPending = int64(bigEndian(v)), true
	}
	if a.rev >= math.MaxInt64/2 {
		return nil, i18n.Errorf("revision %d is too high to apply more entries", a.rev)
	}
	a.tree, err = a.writer.ResumeTree(string(schema.Key.Name()), dbFile, buckets[string(schema.Key.Name())])
	return a, err
}

// keysByLease maps a lease ID to the keys attached to it. Leases without an entry are not tracked.
type keysByLease map[int64]map[string]struct{}

// move records that a key moved from one lease to another. Lease 0 means no lease.
func (b keysByLease) move(key []byte, from, to int64) {
	if from == to {
		return
	}
	delete(b[from], string(key))
	if keys := b[to]; keys != nil {
		keys[string(key)] = struct{}{}
	}
}

// loadLeaseKeys fills a.leaseKeys by reading the key of each record that the check found attached to a lease.
func (a *appender) loadLeaseKeys(locationsByLease map[int64]map[spill.KeyID]bolt.Location, keys bolt.Bucket) error {
	for id, locations := range locationsByLease {
		a.leaseKeys[id] = map[string]struct{}{}
		if !a.leaseExists(id) {
			continue // etcd does not attach keys to an unknown lease either
		}
		for _, at := range locations {
			_, value, err := a.source.At(keys, at)
			if err != nil {
				return err
			}
			rec, err := parseRecord(value)
			if err != nil {
				return err
			}
			a.leaseKeys[id][string(rec.key)] = struct{}{}
		}
	}
	return nil
}

func (a *appender) leaseExists(id int64) bool {
	_, ok := a.rewritten[string(schema.Lease.Name())][leaseKey(id)]
	return ok
}

func leaseKey(id int64) string { return string(binary.BigEndian.AppendUint64(nil, uint64(id))) }

// apply applies one entry. If the entry needs etcd's own applier, it does nothing and ok is false.
// An error aborts the salvage.
func (a *appender) apply(e wal.Entry, index, term uint64) (k wire.Kind, ok bool, err error) {
	switch {
	case e.Type != raftpb.EntryNormal:
		k = wire.KindMembership
	case len(e.Data) == 0:
		k = wire.KindEmpty
	default:
		k, ok, err = a.applyRequest(e.Data)
		if err = errors.Join(err, a.keys.Err()); !ok || err != nil {
			return k, ok, err
		}
	}
	if index > a.index {
		a.index, a.term = index, term
	}
	a.appliedCount++
	return k, true, nil
}

// errNeedsApplier stops an appender, leaving the remaining entries to etcd's own applier.
var errNeedsApplier = i18n.Errorf("the request needs etcd's own applier")

// applyAll applies the entries of tail up to the first one that the appender cannot handle.
func (a *appender) applyAll(ctx context.Context, tail walTail, report *Report, meter *progressMeter) error {
	err := tail.Each(ctx, func(ref wal.Ref, raw wal.Entry) error {
		if tail.reached(a.rev) {
			return errNeedsApplier
		}
		k, ok, err := a.apply(raw, ref.Index, ref.Term)
		if err != nil {
			return i18n.Errorf("apply entry %d: %w", ref.Index, err)
		}
		if !ok {
			return errNeedsApplier
		}
		report.count(k, ref)
		meter.add(int64(ref.Size))
		return nil
	})
	if errors.Is(err, errNeedsApplier) {
		return nil
	}
	return err
}

// applyRequest applies an encoded request, without unmarshaling it if it has a common form.
func (a *appender) applyRequest(data []byte) (wire.Kind, bool, error) {
	r, isSimple := wire.ParseRequest(data)
	if !isSimple {
		return a.applyUncommon(data)
	}
	a.sub = 0
	handled := false
	switch r.Field {
	case wire.FieldPut:
		handled = a.applyPut(r.Body)
	case wire.FieldDeleteRange:
		handled = a.applyDelete(r.Body)
	case wire.FieldTxn:
		handled = a.applyTxn(r.Body)
	}
	if a.sub > 0 {
		a.rev++
	}
	return wire.KindRequest, handled, a.writeErr
}

// applyUncommon unmarshals and applies the less frequent requests: lease grants and revocations,
// compactions and cluster version changes.
func (a *appender) applyUncommon(data []byte) (wire.Kind, bool, error) {
	req, k, err := wire.Unmarshal(data)
	if err != nil || k != wire.KindRequest {
		return k, err == nil, nil // etcd's applier reports the error
	}
	switch {
	case req.ClusterVersionSet != nil:
		v, err := semver.NewVersion(req.ClusterVersionSet.Ver)
		if err != nil {
			return wire.KindMembership, false, nil
		}
		a.rewritten[string(schema.Cluster.Name())][string(schema.ClusterClusterVersionKeyName)] = []byte(v.String())
		return wire.KindMembership, true, nil
	case req.Compaction != nil:
		a.compact(req.Compaction.Revision)
		return k, true, nil
	case req.LeaseGrant != nil:
		return k, true, a.grant(req.LeaseGrant)
	case req.LeaseRevoke != nil:
		// A lease can be revoked here only if its keys are tracked, or if there is nothing to revoke.
		if id := req.LeaseRevoke.ID; a.leaseKeys[id] != nil || !a.leaseExists(id) {
			return k, true, a.revoke(id)
		}
	}
	return k, false, nil
}

// compact records a compaction. The records are removed after the last entry has been applied.
func (a *appender) compact(revision int64) {
	if revision <= a.compacted || revision > a.rev {
		return
	}
	a.compacted, a.compactionPending = revision, true
}

// grant adds a lease. It ignores a request that etcd would reject.
func (a *appender) grant(g *etcdserverpb.LeaseGrantRequest) error {
	if g.ID == 0 || g.TTL > lease.MaxLeaseTTL || a.leaseExists(g.ID) {
		return nil
	}
	b, err := proto.Marshal(&leasepb.Lease{ID: g.ID, TTL: max(g.TTL, minLeaseTTL)})
	a.rewritten[string(schema.Lease.Name())][leaseKey(g.ID)] = b
	return err
}

// revoke deletes a lease, and all its keys in one revision.
func (a *appender) revoke(id int64) error {
	if !a.leaseExists(id) {
		return nil
	}
	a.sub = 0
	for _, k := range slices.Sorted(maps.Keys(a.leaseKeys[id])) {
		a.deleteKey([]byte(k))
	}
	if a.sub > 0 {
		a.rev++
	}
	delete(a.rewritten[string(schema.Lease.Name())], leaseKey(id))
	return a.writeErr
}

// deleteKey writes a tombstone for key if the key exists.
func (a *appender) deleteKey(key []byte) {
	state, _ := a.keys.At(key)
	if state.version == 0 {
		return
	}
	a.write(revision{a.rev + 1, a.sub, true}, record{key: key})
	a.sub++
	a.leaseKeys.move(key, state.lease, 0)
	*state = keyState{}
}

func (a *appender) putKey(key, value []byte, leaseID int64) {
	state, _ := a.keys.At(key)
	rev := a.rev + 1
	if state.version == 0 {
		state.create = rev
	}
	state.mod, state.version = rev, state.version+1
	a.write(revision{rev, a.sub, false}, record{key: key, value: value, create: state.create, mod: rev, version: state.version, lease: leaseID})
	a.sub++
	a.leaseKeys.move(key, state.lease, leaseID)
	state.lease = leaseID
}

// write appends a record to the tree. An error is stored in a.writeErr.
func (a *appender) write(r revision, kv record) {
	if a.tree == nil {
		return
	}
	key := r.appendTo(make([]byte, 0, 18))
	if err := a.tree.AddFunc(key, kv.size(), kv.appendTo); err != nil {
		a.writeErr = err
	}
}

// finish writes the rest of the tree, the rewritten buckets and both meta pages.
func (a *appender) finish(ctx context.Context) error {
	if err := a.tree.Finish(); err != nil {
		return err
	}
	meta := a.rewritten[string(schema.Meta.Name())]
	if a.appliedCount > 0 {
		meta[string(schema.MetaConsistentIndexKeyName)] = binary.BigEndian.AppendUint64(nil, a.index)
		if a.term > 0 {
			meta[string(schema.MetaTermKeyName)] = binary.BigEndian.AppendUint64(nil, a.term)
		}
	}
	if a.compactionPending {
		meta[string(schema.ScheduledCompactKeyName)] = revision{main: a.compacted}.bytes()
		if a.compacted == 0 { // a compaction at revision 0 removes nothing
			meta[string(schema.FinishedCompactKeyName)] = revision{}.bytes()
			a.compactionPending = false
		}
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	return finishDB(a.writer, a.rewritten, a.source.Meta.TxID+1)
}
