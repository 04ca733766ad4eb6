package spill

import (
	"encoding/binary"
	"os"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// diskTable is a Table stored in an unlinked temporary file. Each shard's slots are written as
// they were in memory, and are probed in the same way. It keeps only each shard's offset and size
// in memory.
type diskTable[V any] struct {
	f        *os.File
	slotSize int // in bytes: the KeyID's 16, then the value
	put      func(b []byte, v V)
	get      func(b []byte) V
	shards   [tableShards]struct {
		at    int64
		slots int
	}
	end int64
	buf []byte
	err error // of a failed read or write
}

// Codec stores the values of a table on disk, in Size bytes each.
type Codec[V any] struct {
	Size int
	Put  func(b []byte, v V)
	Get  func(b []byte) V
}

func newDiskTable[V any](dir string, c Codec[V]) (*diskTable[V], error) {
	f, err := unlinkedTempFile(dir)
	if err != nil {
		return nil, err
	}
	return &diskTable[V]{f: f, slotSize: 16 + c.Size, put: c.Put, get: c.Get}, nil
}

func (s *diskTable[V]) store(shard int, from *tableShard[V]) error {
	ne := binary.NativeEndian
	need := s.slotSize * len(from.slots)
	if cap(s.buf) < need {
		s.buf = make([]byte, need)
	}
	b := s.buf[:need]
	clear(b)
	for i, slot := range from.slots {
		if slot.b != 0 {
			at := b[i*s.slotSize:]
			ne.PutUint64(at, slot.a)
			ne.PutUint64(at[8:], slot.b)
			s.put(at[16:s.slotSize], slot.v)
		}
	}
	at := s.end
	if old := s.shards[shard]; old.slots == len(from.slots) && need > 0 {
		at = old.at // same size, so overwrite it in place
	}
	if _, err := s.f.WriteAt(b, at); err != nil {
		return i18n.Errorf("write the key index to a temporary file in %s: %w", s.f.Name(), err)
	}
	s.shards[shard].at, s.shards[shard].slots = at, len(from.slots)
	s.end = max(s.end, at+int64(need))
	return nil
}

// load reads a shard back into memory. On an error it sets s.err and returns an empty shard.
func (s *diskTable[V]) load(shard int) tableShard[V] {
	var t tableShard[V]
	n := s.shards[shard].slots
	if cap(s.buf) < n*s.slotSize {
		s.buf = make([]byte, n*s.slotSize)
	}
	b := s.buf[:n*s.slotSize]
	if _, err := s.f.ReadAt(b, s.shards[shard].at); err != nil && n > 0 {
		s.err = i18n.Errorf("read the key index: %w", err)
		return t
	}
	for ; len(b) > 0; b = b[s.slotSize:] {
		if id := (KeyID{binary.NativeEndian.Uint64(b), binary.NativeEndian.Uint64(b[8:])}); id.b != 0 {
			v, _ := t.at(id)
			*v = s.get(b[16:s.slotSize])
		}
	}
	return t
}

// probeSlots is the number of slots that a lookup reads at once.
const probeSlots = 8

// lookup returns the value of id, by linear probing in the file. A read error is stored in s.err.
func (s *diskTable[V]) lookup(id KeyID) (v V, known bool) {
	n := s.shards[id.shard()].slots
	if n == 0 || s.err != nil {
		return v, false
	}
	var buf [probeSlots * 64]byte
	for i, probed := id.home(n), 0; probed < n; {
		count := min(probeSlots, n-i, len(buf)/s.slotSize)
		b := buf[:count*s.slotSize]
		if _, err := s.f.ReadAt(b, s.shards[id.shard()].at+int64(i)*int64(s.slotSize)); err != nil {
			s.err = i18n.Errorf("read the key index: %w", err)
			return v, false
		}
		for ; len(b) > 0; b = b[s.slotSize:] {
			slot := KeyID{binary.NativeEndian.Uint64(b), binary.NativeEndian.Uint64(b[8:])}
			switch {
			case slot.b == 0:
				return v, false
			case slot == id:
				return s.get(b[16:s.slotSize]), true
			}
			probed++
		}
		if i += count; i == n {
			i = 0
		}
	}
	return v, false
}
