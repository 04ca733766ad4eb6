package wal

import (
	"context"
	"os"
	"path/filepath"
	"slices"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/etcd/datadir/internal/wire"
)

// Tail is a sequence of consecutive entries of a log, starting at index Next. The zero value is empty.
type Tail struct {
	Log  *Log
	run  entryRun
	Next uint64
}

// runFrom returns the run that continues from an applied index: one that contains the next entry,
// or ends exactly at that index. Later runs take precedence, because later writes supersede earlier
// ones.
func (l *Log) runFrom(applied uint64) (entryRun, bool) {
	for _, r := range slices.Backward(l.runs) {
		if r.count() > 0 && r.base <= applied && applied <= r.last() {
			return r, true
		}
	}
	return entryRun{}, false
}

// After returns the entries after an applied index. ok is false, and the tail is empty, if the log
// neither has the next entry nor ends exactly at that index.
func (l *Log) After(applied uint64) (t Tail, ok bool) {
	t.Log = l
	if t.run, ok = l.runFrom(applied); ok {
		t.Next = applied + 1
	}
	return t, ok
}

// Around is like After, but also includes the preceding entries, back to any damage. If ok is false,
// it returns the log's first entries instead.
func (l *Log) Around(applied uint64) (t Tail, ok bool) {
	r, ok := l.runFrom(applied)
	if !ok {
		r = l.runs[0]
	}
	return Tail{Log: l, run: r, Next: r.base + 1}, ok
}

// GapError explains why the WAL does not continue from the db's applied index. It returns nil if
// the WAL simply ends before that index and has nothing to add.
func (l *Log) GapError(applied uint64) error {
	for _, r := range l.runs {
		if r.base > applied {
			return i18n.Errorf("the db has applied entry %d, but the WAL resumes only after entry %d: entries %d to %d are missing; use the db of a member that is further ahead, or a longer WAL",
				applied, r.base, applied+1, r.base)
		}
	}
	return nil
}

// Last returns the index of the last entry.
func (t Tail) Last() uint64 { return t.run.last() }

// Remaining returns the number of entries.
func (t Tail) Remaining() int {
	if t.Log == nil || t.Next == 0 || t.Next > t.run.last() {
		return 0
	}
	return int(t.run.last() - t.Next + 1)
}

// Survey returns the total size of the entries and the leases that they revoke. It reads only the
// revocations from disk.
func (t Tail) Survey() (bytes int64, revoked map[int64]bool, err error) {
	revoked = map[int64]bool{}
	reader := tailReader{log: t.Log, segment: -1}
	defer reader.close()
	var buf []byte
	for i := t.Next; i <= t.Last(); i++ {
		e := t.run.at(i)
		bytes += int64(e.Size)
		if !e.Revokes {
			continue
		}
		// A run of this entry alone keeps the batch from including its successors.
		b := reader.read(&entryRun{base: i - 1, chunks: [][]entryLocation{{{e.Offset, e.Size}}}, marks: []entryMark{{from: i, term: e.Term, segment: e.Segment}}}, i, buf)
		if b.err != nil {
			return bytes, revoked, b.err
		}
		buf = b.buf
		if id := wire.RevokedLease(b.entries[0].Data); id != 0 {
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
	refs    []Ref
	entries []Entry
	buf     []byte
	err     error
}

// Entry is the type and the encoded payload of a WAL entry.
type Entry struct {
	Type raftpb.EntryType
	Data []byte
}

// Raft returns e as a raft entry with the index and term of ref.
func (e Entry) Raft(ref Ref) *raftpb.Entry {
	return &raftpb.Entry{Type: &e.Type, Term: &ref.Term, Index: &ref.Index, Data: e.Data}
}

// batchBuffers is the number of batches in flight.
const batchBuffers = 3

// batches reads the entries of t in the background, a little ahead of the consumer. It stops after
// an error, after the last entry, or when ctx is done. The consumer must send each batch's buffer
// back on free.
func (t Tail) batches(ctx context.Context, free chan []byte) <-chan batch {
	out := make(chan batch, batchBuffers)
	go func() {
		defer close(out)
		r := tailReader{log: t.Log, segment: -1}
		defer r.close()
		for at, last := t.Next, t.run.last(); t.Remaining() > 0 && at <= last; {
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

// Each calls visit for every entry in order. The entry's data is valid only during the call. An
// error from visit stops the iteration and is returned unchanged.
func (t Tail) Each(ctx context.Context, visit func(ref Ref, raw Entry) error) error {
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
		for i, raw := range b.entries {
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
	log     *Log
	segment int
	f       *os.File
}

func (r *tailReader) close() {
	if r.f != nil {
		_ = r.f.Close()
	}
}

// read reads and parses the entries of run from index on, as many as fit into one batch and are in the
// same segment. It reuses buf if that is large enough.
func (r *tailReader) read(run *entryRun, index uint64, buf []byte) batch {
	first := run.at(index)
	refs, end := []Ref{first}, first.Offset+first.Size
	for index < run.last() && len(refs) < batchEntries {
		index++
		e := run.at(index)
		if e.Segment != first.Segment || e.Offset < end || e.Offset+e.Size-first.Offset > batchBytes {
			break
		}
		refs, end = append(refs, e), e.Offset+e.Size
	}
	size := int(end - first.Offset)
	if cap(buf) < size {
		buf = make([]byte, max(size, batchBytes))
	}
	b := batch{refs: refs, entries: make([]Entry, 0, len(refs)), buf: buf[:size]}
	if r.segment != int(first.Segment) {
		r.close()
		r.segment = int(first.Segment)
		if r.f, b.err = os.Open(filepath.Join(r.log.Dir, r.log.Segments[r.segment].Name)); b.err != nil {
			return b
		}
	}
	if _, b.err = r.f.ReadAt(b.buf, int64(first.Offset)); b.err != nil {
		return b
	}
	for _, ref := range b.refs {
		ref.Offset -= first.Offset
		e, err := r.log.parseEntryAt(b.buf, ref)
		if err != nil {
			b.err = i18n.Errorf("read entry %d: %w", ref.Index, err)
			return b
		}
		b.entries = append(b.entries, e)
	}
	return b
}

// parseEntryAt parses the entry that ref locates in buf. The entry's data points into buf.
func (l *Log) parseEntryAt(buf []byte, ref Ref) (Entry, error) {
	f, err := ParseFrame(buf, int64(ref.Offset))
	if err != nil {
		return Entry{}, err
	}
	e, index, term, err := ParseEntry(f.Data)
	if err != nil {
		return Entry{}, err
	}
	if index != ref.Index || term != ref.Term {
		return Entry{}, i18n.Errorf("entry %d changed while the WAL was being read", ref.Index)
	}
	return e, nil
}
