package datadir

import (
	"cmp"
	"context"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/pkg/v3/traceutil"
	"go.etcd.io/etcd/server/v3/lease"
	"go.etcd.io/etcd/server/v3/storage/mvcc"
)

// applyDirect applies the most common requests directly to etcd's mvcc store, skipping the layers
// above it, which only build responses. These are puts, deletes, and transactions of them that
// compare revisions or versions, as kube-apiserver sends them.
//
// It does nothing and returns false for anything else: value comparisons, nested transactions,
// reads of past revisions, unknown leases, and every request while auth is enabled or an alarm is
// active. TestDirectApplyMatchesApplier compares it with etcd's applier.
func (r *replayer) applyDirect(req *etcdserverpb.InternalRaftRequest) bool {
	if !r.unrestricted || r.applierOnly {
		return false
	}
	switch {
	case req.Put != nil:
		if !r.isSimplePut(req.Put) {
			return false
		}
		r.inWriteTxn(func(tx mvcc.TxnWrite) { putIn(tx, req.Put) })
		return true
	case req.DeleteRange != nil:
		r.inWriteTxn(func(tx mvcc.TxnWrite) { deleteIn(tx, req.DeleteRange) })
		return true
	case req.Txn != nil:
		return r.applyTxnDirect(req.Txn)
	}
	return false
}

// inWriteTxn runs do in one write transaction, without recording trace steps.
func (r *replayer) inWriteTxn(do func(tx mvcc.TxnWrite)) {
	trace := traceutil.TODO()
	trace.StepWithFunction(func() {
		tx := r.kv.Write(trace)
		do(tx)
		tx.End()
	}, "")
}

// isSimplePut reports whether p cannot fail and does not depend on the key's previous value or lease.
func (r *replayer) isSimplePut(p *etcdserverpb.PutRequest) bool {
	return !p.IgnoreValue && !p.IgnoreLease && (p.Lease == 0 || r.lessor.Lookup(lease.LeaseID(p.Lease)) != nil)
}

func putIn(tx mvcc.TxnWrite, p *etcdserverpb.PutRequest) {
	tx.Put(p.Key, p.Value, lease.LeaseID(p.Lease))
}

func deleteIn(tx mvcc.TxnWrite, d *etcdserverpb.DeleteRangeRequest) {
	tx.DeleteRange(d.Key, openEnd(d.RangeEnd))
}

// openEnd converts the range end "\x00", meaning no upper bound, to the form that mvcc expects
// (server/etcdserver/txn/delete.go, mkGteRange).
func openEnd(end []byte) []byte {
	if len(end) == 1 && end[0] == 0 {
		return []byte{}
	}
	return end
}

// applyTxnDirect is applyDirect for a transaction. If it returns false, it has changed nothing.
func (r *replayer) applyTxnDirect(t *etcdserverpb.TxnRequest) bool {
	for _, c := range t.Compare {
		if !isSimpleCompare(c) {
			return false
		}
	}
	holds, ok := r.evalCompares(t.Compare)
	if !ok {
		return false
	}
	ops := t.Success
	if !holds {
		ops = t.Failure
	}
	writes := false
	for _, op := range ops {
		switch q := op.Request.(type) {
		case *etcdserverpb.RequestOp_RequestRange:
			if q.RequestRange == nil || q.RequestRange.Revision != 0 {
				return false
			}
		case *etcdserverpb.RequestOp_RequestPut:
			if q.RequestPut == nil || !r.isSimplePut(q.RequestPut) {
				return false
			}
			writes = true
		case *etcdserverpb.RequestOp_RequestDeleteRange:
			if q.RequestDeleteRange == nil {
				return false
			}
			writes = true
		default:
			return false
		}
	}
	if !writes {
		return true
	}
	r.inWriteTxn(func(tx mvcc.TxnWrite) {
		for _, op := range ops {
			switch q := op.Request.(type) {
			case *etcdserverpb.RequestOp_RequestPut:
				putIn(tx, q.RequestPut)
			case *etcdserverpb.RequestOp_RequestDeleteRange:
				deleteIn(tx, q.RequestDeleteRange)
			}
		}
	})
	return true
}

// isSimpleCompare reports whether c is about a single key and can be answered from the key index.
func isSimpleCompare(c *etcdserverpb.Compare) bool {
	if len(c.RangeEnd) > 0 || c.Result < etcdserverpb.Compare_EQUAL || c.Result > etcdserverpb.Compare_NOT_EQUAL {
		return false
	}
	switch c.Target {
	case etcdserverpb.Compare_CREATE, etcdserverpb.Compare_MOD, etcdserverpb.Compare_VERSION:
		return true
	}
	return false
}

// evalCompares evaluates comparisons as etcd does (server/etcdserver/txn/txn.go, compareKV). The
// revisions and the version of a missing key are 0.
func (r *replayer) evalCompares(list []*etcdserverpb.Compare) (holds, ok bool) {
	if len(list) == 0 {
		return true, true
	}
	holds, ok = true, true
	trace := traceutil.TODO()
	trace.StepWithFunction(func() {
		view := r.kv.Read(mvcc.SharedBufReadTxMode, trace)
		defer view.End()
		for _, c := range list {
			found, err := view.Range(context.Background(), c.Key, nil, mvcc.RangeOptions{FastKeysOnly: true})
			if err != nil {
				holds, ok = false, false
				return
			}
			var create, mod, version int64
			if len(found.KVs) > 0 {
				kv := found.KVs[0]
				create, mod, version = kv.CreateRevision, kv.ModRevision, kv.Version
			}
			if !compareHolds(c, create, mod, version) {
				holds = false
				return
			}
		}
	}, "")
	return holds, ok
}

func compareHolds(c *etcdserverpb.Compare, create, mod, version int64) bool {
	var have, want int64
	switch c.Target {
	case etcdserverpb.Compare_CREATE:
		have, want = create, c.GetCreateRevision()
	case etcdserverpb.Compare_MOD:
		have, want = mod, c.GetModRevision()
	default:
		have, want = version, c.GetVersion()
	}
	holds, _ := resultHolds(c.Result, cmp.Compare(have, want))
	return holds
}
