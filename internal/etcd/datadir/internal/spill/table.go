// Package spill tracks and sorts millions of keys in bounded memory, by spilling to unlinked temporary
// files. A [Tracker] computes a state for each key, a [Table] looks those up, and a [Sorter] orders keys.
package spill

import "hash/maphash"

// tableShards is the number of shards in a Table. Each grows on its own, which limits peak memory.
const tableShards = 256

// KeyID is a 128-bit hash of a key with random seeds. The chance of any collision among a billion
// keys is below 1e-20. b is always odd, so the zero KeyID is never used.
type KeyID struct{ a, b uint64 }

func (id KeyID) shard() int { return int(id.a % tableShards) }

// Table is a hash table from keys to small values. It stores only each key's KeyID, so it needs
// 16 bytes plus the value per key, and another 33% to 100% for empty slots.
type Table[V any] struct {
	seeds  [2]maphash.Seed
	shards [tableShards]tableShard[V]
	// slots is the total capacity of all shards.
	slots int
	// disk, if not nil, holds the values that are not in memory. The in-memory values are moved
	// there whenever slots exceeds limit.
	disk  *diskTable[V]
	limit int
}

type tableShard[V any] struct {
	slots []tableSlot[V]
	used  int
}

type tableSlot[V any] struct {
	KeyID // b is 0 in an empty slot
	v     V
}

// NewTable returns an empty table that stays in memory.
func NewTable[V any]() *Table[V] {
	return &Table[V]{seeds: [2]maphash.Seed{maphash.MakeSeed(), maphash.MakeSeed()}}
}

func (t *Table[V]) id(key []byte) KeyID {
	return KeyID{maphash.Bytes(t.seeds[0], key), maphash.Bytes(t.seeds[1], key) | 1}
}

// At returns a pointer to key's value, inserting a zero value if the key is new. The pointer is valid
// until the next call.
func (t *Table[V]) At(key []byte) (v *V, known bool) { return t.atID(t.id(key)) }

func (t *Table[V]) atID(id KeyID) (v *V, known bool) {
	if t.disk != nil && t.slots > t.limit {
		t.spillAll()
	}
	s := &t.shards[id.shard()]
	before := len(s.slots)
	v, known = s.at(id)
	t.slots += len(s.slots) - before
	if !known && t.disk != nil {
		*v, known = t.disk.lookup(id)
	}
	return v, known
}

// spillAll moves all in-memory values to disk. An error is stored in t.disk.
func (t *Table[V]) spillAll() {
	for i := range t.shards {
		s := t.disk.load(i)
		t.shards[i].each(func(id KeyID, v V) {
			p, _ := s.at(id)
			*p = v
		})
		t.shards[i] = tableShard[V]{}
		if err := t.disk.store(i, &s); err != nil && t.disk.err == nil {
			t.disk.err = err
		}
	}
	t.slots = 0
}

// Lookup returns key's value without inserting it.
func (t *Table[V]) Lookup(key []byte) (v V, known bool) {
	id := t.id(key)
	if v, known = t.shards[id.shard()].lookup(id); known || t.disk == nil {
		return v, known
	}
	return t.disk.lookup(id)
}

// Spilled reports whether some values may be on disk.
func (t *Table[V]) Spilled() bool { return t != nil && t.disk != nil }

// Err returns any error from the disk. Callers must check it, because a failed read looks like a
// missing key.
func (t *Table[V]) Err() error {
	if !t.Spilled() {
		return nil
	}
	return t.disk.err
}

// Close releases the table's file, if it has one.
func (t *Table[V]) Close() {
	if t.Spilled() {
		_ = t.disk.f.Close()
	}
}

// at returns a pointer to id's value, inserting a zero value if id is new.
func (s *tableShard[V]) at(id KeyID) (v *V, known bool) {
	if 4*(s.used+1) > 3*len(s.slots) { // keep the load below 75%
		s.grow()
	}
	slot := s.find(id)
	if slot.b != 0 {
		return &slot.v, true
	}
	slot.KeyID = id
	s.used++
	return &slot.v, false
}

func (s *tableShard[V]) lookup(id KeyID) (v V, known bool) {
	if len(s.slots) == 0 {
		return v, false
	}
	slot := s.find(id)
	return slot.v, slot.b != 0
}

// home returns the slot at which linear probing for id starts in a shard of n slots.
func (id KeyID) home(n int) int { return int((id.a / tableShards) % uint64(n)) }

// find returns the slot that holds id, or the empty slot where it belongs.
func (s *tableShard[V]) find(id KeyID) *tableSlot[V] {
	for i := id.home(len(s.slots)); ; i++ {
		if i == len(s.slots) {
			i = 0
		}
		slot := &s.slots[i]
		if slot.b == 0 || slot.KeyID == id {
			return slot
		}
	}
}

func (s *tableShard[V]) grow() {
	old := s.slots
	s.slots = make([]tableSlot[V], len(old)+max(16, len(old)/2))
	for i := range old {
		if old[i].b != 0 {
			*s.find(old[i].KeyID) = old[i]
		}
	}
}

// each calls visit for every value, in no particular order.
func (s *tableShard[V]) each(visit func(id KeyID, v V)) {
	for i := range s.slots {
		if slot := &s.slots[i]; slot.b != 0 {
			visit(slot.KeyID, slot.v)
		}
	}
}

// reset empties the shard but keeps its capacity.
func (s *tableShard[V]) reset() {
	clear(s.slots)
	s.used = 0
}
