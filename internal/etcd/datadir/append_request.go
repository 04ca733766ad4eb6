package datadir

import (
	"cmp"

	"go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/salvor-project/salvor/internal/etcd/datadir/internal/wire"
)

// applyPut applies an encoded put, and reports whether the appender supports its form.
func (a *appender) applyPut(b []byte) bool {
	p, ok := wire.ParsePut(b)
	if !ok {
		return false
	}
	if p.Lease == 0 || a.leaseExists(p.Lease) { // a put with an unknown lease fails
		a.putKey(p.Key, p.Value, p.Lease)
	}
	return true
}

// applyDelete applies an encoded delete, and reports whether the appender supports its form.
func (a *appender) applyDelete(b []byte) bool {
	key, ok := wire.ParseDelete(b)
	if ok {
		a.deleteKey(key)
	}
	return ok
}

// applyTxn applies a transaction of single-key puts and deletes. It validates the whole transaction
// first, so nothing has changed if it returns false.
func (a *appender) applyTxn(b []byte) bool {
	t := &a.scratch
	if !t.Parse(b) {
		return false
	}
	ops := t.Success
	for _, c := range t.Compares {
		holds, ok := a.compare(c)
		if !ok {
			return false
		}
		if !holds {
			ops = t.Failure
			break
		}
	}
	for _, o := range ops {
		if !t.AddOp(o) {
			return false
		}
	}
	for _, o := range t.Ops {
		if !o.Delete && o.Put.Lease != 0 && !a.leaseExists(o.Put.Lease) {
			return true // an unknown lease fails the whole transaction
		}
	}
	for _, o := range t.Ops {
		if o.Delete {
			a.deleteKey(o.Put.Key)
		} else {
			a.putKey(o.Put.Key, o.Put.Value, o.Put.Lease)
		}
	}
	return true
}

// compare evaluates one comparison of a transaction. ok is false if the key index cannot answer it.
func (a *appender) compare(b []byte) (holds, ok bool) {
	c, ok := wire.ParseCompare(b)
	if !ok {
		return false, false
	}
	state, _ := a.keys.Lookup(c.Key)
	var have int64
	switch c.Target {
	case etcdserverpb.Compare_VERSION:
		have = state.version
	case etcdserverpb.Compare_CREATE:
		have = state.create
	case etcdserverpb.Compare_MOD:
		have = state.mod
	case etcdserverpb.Compare_LEASE:
		have = state.lease
	default:
		return false, false
	}
	return resultHolds(c.Result, cmp.Compare(have, c.Want))
}

// resultHolds reports whether sign, a result of cmp.Compare, satisfies the operator r.
func resultHolds(r etcdserverpb.Compare_CompareResult, sign int) (holds, ok bool) {
	switch r {
	case etcdserverpb.Compare_EQUAL:
		return sign == 0, true
	case etcdserverpb.Compare_NOT_EQUAL:
		return sign != 0, true
	case etcdserverpb.Compare_GREATER:
		return sign > 0, true
	case etcdserverpb.Compare_LESS:
		return sign < 0, true
	}
	return false, false
}
