package spill

import (
	"cmp"
	"context"
	"encoding/binary"
	"os"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// slotsInMemory limits the in-memory table of a Tracker. A slot takes 16 bytes plus the size of a
// state. The limit is reached at 800,000 to 1,200,000 keys.
const slotsInMemory = 3 << 19

// Tracker keeps a small state V for each key and updates it with events E, in bounded memory.
//
// While there are few keys, the states are in memory and each event is applied immediately. Once
// the table exceeds its limit, the states and all later events are spilled to an unlinked temporary
// file, partitioned by key ID. Finish then applies them one partition at a time, which preserves
// the order of each key's events. After spilling it needs 4 MiB plus the states of one of the 256
// partitions.
type Tracker[V comparable, E any] struct {
	rules Rules[V, E]
	table *Table[V]
	limit int
	dir   string
	file  *spillFile
	buf   []byte
}

// Rules defines the states and events of a Tracker.
type Rules[V comparable, E any] interface {
	// Step applies an event to the state of its key. An event from Restored only sets the state.
	Step(id KeyID, v *V, e E) error
	// Restored returns an event that sets a key's state to v.
	Restored(v V) E
	// Pack and Unpack encode and decode an event in at most maxEvent bytes.
	Pack(b []byte, e E) []byte
	Unpack(b []byte) (E, bool)
}

// maxEvent is the maximum size of a packed event.
const maxEvent = 255

// NewTracker returns a tracker that spills to dir once its table exceeds the given number of slots.
// An empty dir means the system's temporary directory, and 0 slots a default of about a million keys.
func NewTracker[V comparable, E any](rules Rules[V, E], dir string, slots int) *Tracker[V, E] {
	return &Tracker[V, E]{rules: rules, table: NewTable[V](), limit: cmp.Or(slots, slotsInMemory), dir: dir}
}

// Spilled reports whether the states have been moved to disk.
func (t *Tracker[V, E]) Spilled() bool { return t.file != nil }

// Add applies or spills an event for key.
func (t *Tracker[V, E]) Add(key []byte, e E) error { return t.addID(t.table.id(key), e) }

func (t *Tracker[V, E]) addAll(batch []keyEvent[E]) error {
	for i := range batch {
		if err := t.addID(batch[i].id, batch[i].e); err != nil {
			return err
		}
	}
	return nil
}

// addID applies an event, or writes it to disk if the tracker has spilled. It spills once the table is full.
func (t *Tracker[V, E]) addID(id KeyID, e E) error {
	if t.file != nil {
		return t.spillEvent(id, e)
	}
	v, _ := t.table.atID(id)
	if err := t.rules.Step(id, v, e); err != nil {
		return err
	}
	if t.table.slots <= t.limit {
		return nil
	}
	return t.evict()
}

func (t *Tracker[V, E]) spillEvent(id KeyID, e E) error {
	t.buf = t.rules.Pack(t.buf[:0], e)
	return t.file.add(id, t.buf)
}

// evict moves all states to a new spill file.
func (t *Tracker[V, E]) evict() (err error) {
	if t.file, err = newSpillFile(t.dir); err != nil {
		return err
	}
	var empty V
	for i := range t.table.shards {
		t.table.shards[i].each(func(id KeyID, v V) {
			if err == nil && v != empty {
				err = t.spillEvent(id, t.rules.Restored(v))
			}
		})
		t.table.shards[i] = tableShard[V]{}
		if err != nil {
			return err
		}
	}
	t.table.slots = 0
	return nil
}

// Finish applies the spilled events, and calls visit with the final state of each key. onError receives
// each error from Step, and returns nil to continue. If codec is not nil, Finish also returns the
// states as a table, which the caller must close.
func (t *Tracker[V, E]) Finish(ctx context.Context, onError func(error) error, visit func(V), codec *Codec[V]) (_ *Table[V], err error) {
	var disk *diskTable[V]
	if t.Spilled() && codec != nil {
		if disk, err = newDiskTable(t.dir, *codec); err != nil {
			return nil, err
		}
	}
	t.table.disk, t.table.limit = disk, t.limit
	err = t.finishShards(ctx, onError, func(shard int, s *tableShard[V]) error {
		s.each(func(_ KeyID, v V) { visit(v) })
		if disk == nil {
			return nil
		}
		return disk.store(shard, s)
	})
	if err != nil || codec == nil {
		t.table.Close()
		return nil, err
	}
	return t.table, nil
}

// finishShards applies the spilled events one shard at a time. onError and visitShard may be nil. visitShard receives
// the final states of each shard. If the tracker has spilled, any states that it does not save are lost.
func (t *Tracker[V, E]) finishShards(ctx context.Context, onError func(error) error, visitShard func(shard int, s *tableShard[V]) error) error {
	if t.file == nil {
		for i := 0; visitShard != nil && i < tableShards; i++ {
			if err := visitShard(i, &t.table.shards[i]); err != nil {
				return err
			}
		}
		return nil
	}
	defer t.Close()
	var s tableShard[V]
	for i := range tableShards {
		if err := ctx.Err(); err != nil {
			return err
		}
		s.reset()
		err := t.file.each(i, func(id KeyID, b []byte) error {
			e, ok := t.rules.Unpack(b)
			if !ok {
				return errSpill
			}
			v, _ := s.at(id)
			err := t.rules.Step(id, v, e)
			if err != nil && onError != nil {
				err = onError(err)
			}
			return err
		})
		if err == nil && visitShard != nil {
			err = visitShard(i, &s)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// Close releases the spill file, if there is one.
func (t *Tracker[V, E]) Close() {
	if t.file != nil {
		t.file.close()
	}
}

// errSpill means that a spill file does not contain what was written to it.
var errSpill = i18n.Errorf("the temporary key file is corrupt: the disk may be faulty")

// spillBlock is how many bytes of a partition are written at once.
const spillBlock = 16 << 10

// spillFile holds packed events, partitioned by key ID.
type spillFile struct {
	f     *os.File
	parts [tableShards]spillPart
	end   int64
}

type spillPart struct {
	buf    []byte
	blocks []spillExtent
}

// spillExtent locates one block of a partition in the file.
type spillExtent struct {
	at   int64
	size int32
}

func newSpillFile(dir string) (*spillFile, error) {
	f, err := unlinkedTempFile(dir)
	if err != nil {
		return nil, err
	}
	return &spillFile{f: f}, nil
}

// spillHead is the size of the header before each packed event: its length and its key ID.
const spillHead = 17

// add buffers a packed event in its key's partition, and writes that to the file when a block is full.
func (s *spillFile) add(id KeyID, b []byte) error {
	if len(b) > maxEvent {
		return i18n.Errorf("an event of %d {byte|bytes} is too long", len(b))
	}
	p := &s.parts[id.shard()]
	if len(p.buf)+spillHead+len(b) > spillBlock {
		if err := s.flush(p); err != nil {
			return err
		}
	}
	if p.buf == nil {
		p.buf = make([]byte, 0, spillBlock)
	}
	ne := binary.NativeEndian
	p.buf = append(p.buf, byte(len(b)))
	p.buf = ne.AppendUint64(ne.AppendUint64(p.buf, id.a), id.b)
	p.buf = append(p.buf, b...)
	return nil
}

func (s *spillFile) flush(p *spillPart) error {
	if len(p.buf) == 0 {
		return nil
	}
	if _, err := s.f.WriteAt(p.buf, s.end); err != nil {
		return i18n.Errorf("write key events to a temporary file in %s: %w", s.f.Name(), err)
	}
	p.blocks = append(p.blocks, spillExtent{s.end, int32(len(p.buf))})
	s.end += int64(len(p.buf))
	p.buf = p.buf[:0]
	return nil
}

// each calls visit for the events of one partition, in order.
func (s *spillFile) each(part int, visit func(id KeyID, b []byte) error) error {
	p := &s.parts[part]
	if err := s.flush(p); err != nil {
		return err
	}
	buf := p.buf[:cap(p.buf)]
	defer func() { p.buf = nil }()
	ne := binary.NativeEndian
	for _, r := range p.blocks {
		if int(r.size) > len(buf) {
			return errSpill
		}
		b := buf[:r.size]
		if _, err := s.f.ReadAt(b, r.at); err != nil {
			return i18n.Errorf("read key events from a temporary file: %w", err)
		}
		for len(b) > 0 {
			if len(b) < spillHead || len(b) < spillHead+int(b[0]) {
				return errSpill
			}
			n := spillHead + int(b[0])
			if err := visit(KeyID{ne.Uint64(b[1:]), ne.Uint64(b[9:])}, b[spillHead:n]); err != nil {
				return err
			}
			b = b[n:]
		}
	}
	return nil
}

func (s *spillFile) close() { _ = s.f.Close() }
