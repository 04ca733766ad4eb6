package walstream

import (
	"bytes"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/salvor-project/salvor/internal/etcd/datadir/internal/wire"
)

// Write is a put or a delete that an entry requests. Whether it took effect depends on its guard
// and on the state of the db.
type Write struct {
	Key, Value []byte
	Delete     bool
	// End is the end of a deleted range. It is empty for a single key.
	End []byte
	// Guard is the mod revision that the key must have for the write to take effect. It is 0 if the key
	// must not exist, and -1 if there is no such condition.
	Guard int64
}

// Covers reports whether the write affects key.
func (w Write) Covers(key string) bool {
	if len(w.End) == 0 {
		return string(w.Key) == key
	}
	return string(w.Key) <= key && (key < string(w.End) || string(w.End) == "\x00")
}

// Writes returns the writes that the entry requests. For a transaction, that is its success branch.
// They may share memory with the entry.
func (e Entry) Writes() []Write {
	if raftpb.EntryType(e.Type) != raftpb.EntryNormal {
		return nil
	}
	if w, ok := singleWrite(e.Data); ok {
		return []Write{w}
	}
	return anyWrites(e.Data)
}

// singleWrite parses the requests that an API server makes, several times as fast as anyWrites does.
func singleWrite(data []byte) (w Write, ok bool) {
	r, isSimple := wire.ParseRequest(data)
	if isSimple && r.Field == wire.FieldPut {
		p, ok := wire.ParsePut(r.Body)
		return Write{Key: p.Key, Value: p.Value, Guard: -1}, ok
	}
	var t wire.Txn
	if !isSimple || r.Field != wire.FieldTxn || !t.Parse(r.Body) || len(t.Compares) != 1 || len(t.Success) != 1 || !t.AddOp(t.Success[0]) || len(t.Ops) != 1 {
		return w, false
	}
	op := t.Ops[0]
	c, ok := wire.ParseCompare(t.Compares[0])
	isGuard := c.Target == etcdserverpb.Compare_MOD && c.Result == etcdserverpb.Compare_EQUAL && bytes.Equal(c.Key, op.Put.Key)
	return Write{Key: op.Put.Key, Value: op.Put.Value, Delete: op.Delete, Guard: c.Want}, ok && isGuard
}

func anyWrites(data []byte) []Write {
	if !wire.Writes(data) {
		return nil
	}
	req, _, err := wire.Unmarshal(data)
	if err != nil {
		return nil
	}
	return writesOf(req.GetPut(), req.GetDeleteRange(), req.GetTxn())
}

// writesOf returns the writes of one operation. At most one of its arguments is set.
func writesOf(put *etcdserverpb.PutRequest, del *etcdserverpb.DeleteRangeRequest, txn *etcdserverpb.TxnRequest) []Write {
	switch {
	case put != nil:
		return []Write{{Key: put.Key, Value: put.Value, Guard: -1}}
	case del != nil:
		return []Write{{Key: del.Key, End: del.RangeEnd, Delete: true, Guard: -1}}
	}
	var all []Write
	for _, op := range txn.GetSuccess() {
		all = append(all, writesOf(op.GetRequestPut(), op.GetRequestDeleteRange(), op.GetRequestTxn())...)
	}
	for _, c := range txn.GetCompare() {
		for i, w := range all {
			if c.Target == etcdserverpb.Compare_MOD && c.Result == etcdserverpb.Compare_EQUAL && bytes.Equal(c.Key, w.Key) {
				all[i].Guard = c.GetModRevision()
			}
		}
	}
	return all
}
