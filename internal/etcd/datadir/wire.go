package datadir

import (
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

var errWire = i18n.Errorf("the message cannot be decoded")

// wireField is one field of a protobuf message, parsed without copying.
type wireField struct {
	id     protowire.Number
	number uint64
	data   []byte
	// bytes and varint give the wire type. Both are false for other types.
	bytes, varint bool
}

// nextField parses the first field of b, which must not be empty, and returns the remaining bytes.
// ok is false if b is not valid protobuf.
func nextField(b []byte) (f wireField, rest []byte, ok bool) {
	id, wire, n := protowire.ConsumeTag(b)
	if n < 0 {
		return f, nil, false
	}
	b = b[n:]
	f.id = id
	switch wire {
	case protowire.VarintType:
		f.varint = true
		f.number, n = protowire.ConsumeVarint(b)
	case protowire.BytesType:
		f.bytes = true
		f.data, n = protowire.ConsumeBytes(b)
	default:
		n = protowire.ConsumeFieldValue(id, wire, b)
	}
	if n < 0 {
		return f, nil, false
	}
	return f, b[n:], true
}

// eachField calls visit for each length-delimited field of a protobuf message.
func eachField(b []byte, visit func(field protowire.Number, data []byte)) error {
	for len(b) > 0 {
		f, rest, ok := nextField(b)
		if !ok {
			return errWire
		}
		b = rest
		if f.bytes {
			visit(f.id, f.data)
		}
	}
	return nil
}
