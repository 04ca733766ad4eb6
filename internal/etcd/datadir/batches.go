package datadir

import (
	"context"
	"os"
	"path/filepath"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// Limits on how much of a WAL segment is read as one batch.
const (
	batchBytes   = 1 << 20
	batchEntries = 1000
)

// batch holds consecutive entries that have been read and parsed.
type batch struct {
	refs []entryRef
	list []rawEntry
	buf  []byte
	err  error
}

// rawEntry is the type and the encoded payload of a WAL entry.
type rawEntry struct {
	kind raftpb.EntryType
	data []byte
}

// entry returns e as a raft entry with the index and term of ref.
func (e rawEntry) entry(ref entryRef) *raftpb.Entry {
	return &raftpb.Entry{Type: &e.kind, Term: &ref.term, Index: &ref.index, Data: e.data}
}

// batchBuffers is the number of batches in flight.
const batchBuffers = 3

// batches reads the entries of t in the background, a little ahead of the consumer. It stops after
// an error, after the last entry, or when ctx is done. The consumer must send each batch's buffer
// back on free.
func (t walTail) batches(ctx context.Context, free chan []byte) <-chan batch {
	out := make(chan batch, batchBuffers)
	go func() {
		defer close(out)
		r := tailReader{log: t.log, segment: -1}
		defer r.close()
		for at, last := t.next, t.run.last(); t.remaining() > 0 && at <= last; {
			var b batch
			select {
			case buf := <-free:
				b = r.read(&t.run, at, buf)
			case <-ctx.Done():
				return
			}
			out <- b
			if b.err != nil {
				return
			}
			at += uint64(len(b.refs))
		}
	}()
	return out
}

// each calls visit for every entry in order. The entry's data is valid only during the call. An
// error from visit stops the iteration and is returned unchanged.
func (t walTail) each(ctx context.Context, visit func(ref entryRef, raw rawEntry) error) error {
	reading, cancel := context.WithCancel(ctx)
	defer cancel()
	free := make(chan []byte, batchBuffers)
	for range batchBuffers {
		free <- nil
	}
	for b := range t.batches(reading, free) {
		if b.err != nil {
			return b.err
		}
		for i, raw := range b.list {
			if err := visit(b.refs[i], raw); err != nil {
				return err
			}
		}
		free <- b.buf
	}
	return ctx.Err()
}

// tailReader reads batches, and keeps the current segment open between them.
type tailReader struct {
	log     *walLog
	segment int
	f       *os.File
}

func (r *tailReader) close() {
	if r.f != nil {
		_ = r.f.Close()
	}
}

// read reads one batch of entries, starting at index.
func (r *tailReader) read(from *entryRun, index uint64, buf []byte) batch {
	first := from.at(index)
	refs, end := []entryRef{first}, first.off+first.size
	for index < from.last() && len(refs) < batchEntries {
		index++
		e := from.at(index)
		if e.segment != first.segment || e.off < end || e.off+e.size-first.off > batchBytes {
			break
		}
		refs, end = append(refs, e), e.off+e.size
	}
	size := int(end - first.off)
	if cap(buf) < size {
		buf = make([]byte, max(size, batchBytes))
	}
	b := batch{refs: refs, list: make([]rawEntry, 0, len(refs)), buf: buf[:size]}
	if r.segment != int(first.segment) {
		r.close()
		r.segment = int(first.segment)
		if r.f, b.err = os.Open(filepath.Join(r.log.dir, r.log.segments[r.segment].Name)); b.err != nil {
			return b
		}
	}
	if _, b.err = r.f.ReadAt(b.buf, int64(first.off)); b.err != nil {
		return b
	}
	for _, ref := range b.refs {
		ref.off -= first.off
		e, err := r.log.entry(b.buf, ref)
		if err != nil {
			b.err = i18n.Errorf("read entry %d: %w", ref.index, err)
			return b
		}
		b.list = append(b.list, e)
	}
	return b
}
