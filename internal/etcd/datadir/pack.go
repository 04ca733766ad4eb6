package datadir

import "encoding/binary"

// packFlags packs up to eight booleans into a byte.
func packFlags(list ...bool) byte {
	var f byte
	for i, yes := range list {
		if yes {
			f |= 1 << i
		}
	}
	return f
}

// unpacker decodes an event that was packed for a spill.Tracker. After an error it returns zeros.
type unpacker struct {
	b   []byte
	bad bool
}

func (u *unpacker) flags(list ...*bool) {
	if len(u.b) == 0 {
		u.bad = true
		return
	}
	for i, yes := range list {
		*yes = u.b[0]&(1<<i) != 0
	}
	u.b = u.b[1:]
}

func (u *unpacker) number() uint64 {
	v, n := binary.Uvarint(u.b)
	if n <= 0 {
		u.bad, u.b = true, nil
		return 0
	}
	u.b = u.b[n:]
	return v
}

// done reports whether the input was consumed completely and without error.
func (u *unpacker) done() bool { return !u.bad && len(u.b) == 0 }
