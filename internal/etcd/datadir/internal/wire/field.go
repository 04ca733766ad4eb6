// Package wire decodes the requests in etcd's WAL. Except for [Unmarshal] and [RevokedLease], it reads
// the protobuf wire format directly, without allocating. It applies nothing.
package wire

import (
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// ErrMalformed means that a message is not valid protobuf.
var ErrMalformed = i18n.Errorf("the message cannot be decoded")

// Field is one field of a protobuf message, parsed without copying.
type Field struct {
	ID     protowire.Number
	Number uint64
	Data   []byte
	// Bytes and Varint give the wire type. Both are false for other types.
	Bytes, Varint bool
}

// NextField parses the first field of b, which must not be empty, and returns the remaining bytes.
// ok is false if b is not valid protobuf.
func NextField(b []byte) (f Field, rest []byte, ok bool) {
	id, typ, n := protowire.ConsumeTag(b)
	if n < 0 {
		return f, nil, false
	}
	b = b[n:]
	f.ID = id
	switch typ {
	case protowire.VarintType:
		f.Varint = true
		f.Number, n = protowire.ConsumeVarint(b)
	case protowire.BytesType:
		f.Bytes = true
		f.Data, n = protowire.ConsumeBytes(b)
	default:
		n = protowire.ConsumeFieldValue(id, typ, b)
	}
	if n < 0 {
		return f, nil, false
	}
	return f, b[n:], true
}

// eachField calls visit for each length-delimited field of a protobuf message.
func eachField(b []byte, visit func(field protowire.Number, data []byte)) error {
	for len(b) > 0 {
		f, rest, ok := NextField(b)
		if !ok {
			return ErrMalformed
		}
		b = rest
		if f.Bytes {
			visit(f.ID, f.Data)
		}
	}
	return nil
}
