package datadir

import (
	"context"
	"os"
	"path/filepath"
	"slices"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// logTail is a sequence of consecutive entries of a log, starting at index Next. The zero value is empty.
type logTail struct {
	log  *walLog
	run  entryRun
	next uint64
}

// runFrom returns the run that continues from an applied index: one that contains the next entry,
// or ends exactly at that index. Later runs take precedence, because later writes supersede earlier
// ones.
func (l *walLog) runFrom(applied uint64) (entryRun, bool) {
	for _, r := range slices.Backward(l.runs) {
		if r.count() > 0 && r.base <= applied && applied <= r.last() {
			return r, true
		}
	}
	return entryRun{}, false
}

// After returns the entries after an applied index. ok is false, and the tail is empty, if the log
// neither has the next entry nor ends exactly at that index.
func (l *walLog) After(applied uint64) (t logTail, ok bool) {
	t.log = l
	if t.run, ok = l.runFrom(applied); ok {
		t.next = applied + 1
	}
	return t, ok
}

// Around is like After, but also includes the preceding entries, back to any damage. If ok is false,
// it returns the log's first entries instead.
func (l *walLog) Around(applied uint64) (t logTail, ok bool) {
	r, ok := l.runFrom(applied)
	if !ok {
		r = l.runs[0]
	}
	return logTail{log: l, run: r, next: r.base + 1}, ok
}

// GapError explains why the WAL does not continue from the db's applied index. It returns nil if
// the WAL simply ends before that index and has nothing to add.
func (l *walLog) GapError(applied uint64) error {
	for _, r := range l.runs {
		if r.base > applied {
			return i18n.Errorf("the db has applied entry %d, but the WAL resumes only after entry %d: entries %d to %d are missing; use the db of a member that is further ahead, or a longer WAL",
				applied, r.base, applied+1, r.base)
		}
	}
	return nil
}

// Last returns the index of the last entry.
func (t logTail) Last() uint64 { return t.run.last() }

// remaining returns the number of entries.
func (t logTail) remaining() int {
	if t.log == nil || t.next == 0 || t.next > t.run.last() {
		return 0
	}
	return int(t.run.last() - t.next + 1)
}

// Survey returns the total size of the entries and the leases that they revoke. It reads only the
// revocations from disk.
func (t logTail) Survey() (bytes int64, revoked map[int64]bool, err error) {
	revoked = map[int64]bool{}
	reader := tailReader{log: t.log, segment: -1}
	defer reader.close()
	var buf []byte
	for i := t.next; i <= t.Last(); i++ {
		e := t.run.at(i)
		bytes += int64(e.size)
		if !e.revokes {
			continue
		}
		b := reader.read(&entryRun{base: i - 1, chunks: [][]entryLocation{{{e.off, e.size}}}, marks: []entryMark{{from: i, term: e.term, segment: e.segment}}}, i, buf)
		if b.err != nil {
			return bytes, revoked, b.err
		}
		buf = b.buf
		if id := revokedLease(b.list[0].data); id != 0 {
			revoked[id] = true
		}
	}
	return bytes, revoked, nil
}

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
func (t logTail) batches(ctx context.Context, free chan []byte) <-chan batch {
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
func (t logTail) each(ctx context.Context, visit func(ref entryRef, raw rawEntry) error) error {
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

// entry parses the entry that ref locates in buf. The entry's data points into buf.
func (l *walLog) entry(buf []byte, ref entryRef) (rawEntry, error) {
	f, err := parseFrame(buf, int64(ref.off))
	if err != nil {
		return rawEntry{}, err
	}
	e, index, term, err := wireEntry(f.data)
	if err != nil {
		return rawEntry{}, err
	}
	if index != ref.index || term != ref.term {
		return rawEntry{}, i18n.Errorf("entry %d changed while the WAL was being read", ref.index)
	}
	return e, nil
}
