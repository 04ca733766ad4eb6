package datadir

import (
	"encoding/binary"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// record is a stored mvccpb.KeyValue (api/mvccpb/kv.proto), parsed without copying. key and value
// point into the input.
type record struct {
	key, value           []byte
	create, mod, version int64
	lease                int64
	unknown              bool // the record has unknown fields
}

var errRecordShape = i18n.Errorf("the record is not a valid KeyValue")

// parseRecord parses a record without copying. Like proto.Unmarshal, it uses the last occurrence of a
// repeated field and skips unknown fields. It runs for every record, and wire.NextField
// would double its cost.
func parseRecord(b []byte) (r record, err error) {
	for len(b) > 0 {
		number, kind, n := protowire.ConsumeTag(b)
		if n < 0 {
			return r, errRecordShape
		}
		b = b[n:]
		switch {
		case (number == 1 || number == 5) && kind == protowire.BytesType: // key or value
			v, n := protowire.ConsumeBytes(b)
			if n < 0 {
				return r, errRecordShape
			}
			if number == 1 {
				r.key = v
			} else {
				r.value = v
			}
			b = b[n:]
		case number >= 2 && number <= 6 && number != 5 && kind == protowire.VarintType: // see setNumber
			v, n := protowire.ConsumeVarint(b)
			if n < 0 {
				return r, errRecordShape
			}
			r.setNumber(number, int64(v))
			b = b[n:]
		default:
			n := protowire.ConsumeFieldValue(number, kind, b)
			if n < 0 {
				return r, errRecordShape
			}
			r.unknown = true
			b = b[n:]
		}
	}
	return r, nil
}

func (r *record) setNumber(field protowire.Number, v int64) {
	switch field {
	case 2:
		r.create = v
	case 3:
		r.mod = v
	case 4:
		r.version = v
	case 6:
		r.lease = v
	}
}

// The one-byte protobuf tags of mvccpb.KeyValue's fields.
const (
	tagKey, tagCreate, tagMod, tagVersion, tagValue, tagLease = 0x0a, 0x10, 0x18, 0x20, 0x2a, 0x30
)

// size returns the number of bytes that appendTo appends.
func (r record) size() int {
	n := 0
	for _, b := range [][]byte{r.key, r.value} {
		if len(b) > 0 {
			n += 1 + protowire.SizeBytes(len(b))
		}
	}
	for _, v := range []int64{r.create, r.mod, r.version, r.lease} {
		if v != 0 {
			n += 1 + protowire.SizeVarint(uint64(v))
		}
	}
	return n
}

// appendTo appends the record as etcd stores it: in proto.Marshal's field order, omitting empty
// fields.
func (r record) appendTo(b []byte) []byte {
	bytes := func(tag byte, v []byte) {
		if len(v) > 0 {
			b = protowire.AppendBytes(append(b, tag), v)
		}
	}
	number := func(tag byte, v int64) {
		if v != 0 {
			b = protowire.AppendVarint(append(b, tag), uint64(v))
		}
	}
	bytes(tagKey, r.key)
	number(tagCreate, r.create)
	number(tagMod, r.mod)
	number(tagVersion, r.version)
	bytes(tagValue, r.value)
	number(tagLease, r.lease)
	return b
}

// bytes encodes a revision as etcd stores it (server/storage/mvcc/revision.go, RevToBytes).
func (r revision) bytes() []byte { return r.appendTo(make([]byte, 0, 18)) }

func (r revision) appendTo(b []byte) []byte {
	b = binary.BigEndian.AppendUint64(b, uint64(r.main))
	b = binary.BigEndian.AppendUint64(append(b, '_'), uint64(r.sub))
	if r.tombstone {
		b = append(b, 't')
	}
	return b
}
