// Package wal reads etcd's write-ahead log without locking, repairing or changing it.
//
// [Read] indexes a whole WAL as a [Log] and continues past damage. A [Tail] then reads a range of its
// entries. [ParseFrame] and [Chain] parse single records, for a file that is still growing.
package wal

import (
	"bytes"
	"context"
	"errors"
	"math"
	"os"
	"path/filepath"
	"slices"
	"time"

	etcdwal "go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/etcd/server/v3/storage/wal/walpb"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/etcd/datadir/internal/wire"
)

// Log is the result of reading a WAL frame by frame.
type Log struct {
	Dir       string
	Segments  []cluster.Segment
	Modified  time.Time
	metadata  []byte
	hardState raftpb.HardState
	// snapshots holds the indexes of the snapshot records, in WAL order.
	snapshots []uint64
	// joins holds the entries that added members, in WAL order.
	joins []memberJoin
	// updates holds the entries that changed members, in WAL order.
	updates []memberUpdate
	// forced holds the indexes of the member removals written by --force-new-cluster.
	forced []uint64
	// overwritten counts the writes that later entries have replaced.
	overwritten int64
	// beforeSnapshot is the run that a leader's snapshot record replaced. It is kept until something
	// shows that etcd continued from that snapshot, and is nil otherwise.
	beforeSnapshot *entryRun
	// runs holds the stretches of entries between damage. The last one may be empty.
	runs   []entryRun
	Damage []cluster.Damage
	Intact bool
	// buf holds the segment that is being read.
	buf []byte
}

// Read reads every segment of a WAL. live means that etcd is writing it, so an incomplete last
// record is not damage.
func Read(ctx context.Context, dir string, live bool) (*Log, error) {
	if live { // agents read a running member's WAL at every check
		if l, ok := readIntact(ctx, dir); ok {
			return l, nil
		}
	}
	return readWhole(ctx, dir, live)
}

// readWhole holds one whole segment in memory at a time, so that it can search for records after damage.
func readWhole(ctx context.Context, dir string, live bool) (*Log, error) {
	names, err := SegmentNames(dir)
	if err != nil {
		return nil, err
	}
	l := &Log{Dir: dir, Intact: true, runs: []entryRun{{}}}
	if len(names) == 0 {
		l.addDamage(cluster.DamageWALMissing, dir, -1, WithMissingHint(i18n.Textf("the directory contains no WAL files"), dir))
		return l, nil
	}
	var c Chain
	for i, n := range names {
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		if i > 0 && n.Seq != names[i-1].Seq+1 {
			l.startRun()
			l.addDamage(cluster.DamageWALMissing, filepath.Join(dir, n.Name), -1,
				i18n.Textf("the files between %s and this one are missing", names[i-1].Name))
			c = Chain{}
		}
		l.readSegment(n, i == len(names)-1, live, &c)
	}
	l.undoUncommittedSnapshot()
	l.dropUncertainEntries()
	l.buf = nil
	return l, nil
}

// addDamage records damage. Anything but a torn tail means that the WAL is no longer intact.
func (l *Log) addDamage(kind cluster.DamageKind, file string, off int64, what i18n.Text) {
	l.Damage = append(l.Damage, cluster.NewDamage(kind, file, off, what))
	if kind != cluster.DamageTornTail {
		l.Intact = false
	}
}

// startRun starts a new run, because the following entries do not connect to the previous ones.
func (l *Log) startRun() {
	last := len(l.runs) - 1
	l.runs[last].commit = l.hardState.GetCommit()
	if l.beforeSnapshot != nil { // the damage hides whether etcd continued from the snapshot, so keep both runs
		l.beforeSnapshot.commit = l.hardState.GetCommit()
		l.runs = append(l.runs[:last], *l.beforeSnapshot, l.runs[last])
		l.beforeSnapshot = nil
	}
	l.runs = append(l.runs, entryRun{})
}

// dropUncertainEntries truncates each run whose last entries may have been overwritten within the
// damage after it. If a later run starts in a higher term at or before the run's end, only the
// run's committed entries are certain.
func (l *Log) dropUncertainEntries() {
	for i := range l.runs {
		r := &l.runs[i]
		for _, later := range l.runs[i+1:] {
			if r.count() == 0 || later.count() == 0 {
				continue
			}
			// A new leader restarted the log within r, at a point that the damage hides.
			if later.base < r.last() && later.at(later.base+1).Term > r.at(r.last()).Term && r.commit < r.last() {
				r.truncateAfter(max(r.commit, r.base))
			}
		}
	}
}

// readSegment adds the records of one WAL file to the log, and continues past damage. chain carries
// the checksum from file to file. isLast marks the newest file, and live means that etcd is writing it.
func (l *Log) readSegment(segment SegmentName, isLast, live bool, chain *Chain) {
	path := filepath.Join(l.Dir, segment.Name)
	buf, size, err := readInto(path, &l.buf)
	if err != nil {
		l.startRun()
		l.addDamage(cluster.DamageWAL, path, 0, i18n.Textf("cannot read: %v", err))
		*chain = Chain{}
		return
	}
	l.Segments = append(l.Segments, cluster.Segment{Name: segment.Name, Size: size})
	if info, err := os.Stat(path); err == nil && info.ModTime().After(l.Modified) {
		l.Modified = info.ModTime()
	}
	for off, isSecond := int64(0), false; ; {
		f, err := ParseFrame(buf, off)
		if errors.Is(err, ErrOverrun) { // the record may end in the omitted zeros
			buf = padded(buf, size)
			f, err = ParseFrame(buf, off)
		}
		if err == nil {
			next := *chain
			if !hasValidType(f, isSecond) {
				err = ErrRecord
			} else if next.Accepts(f) {
				if err = l.addRecord(f); err == nil {
					*chain, off, isSecond = next, f.End, off == 0
					continue
				}
			} else {
				err = i18n.Errorf("%w: the record's stored checksum is %x", etcdwal.ErrCRCMismatch, f.crc)
			}
		}
		if errors.Is(err, ErrEnd) && allZero(buf[off:]) {
			return
		}
		buf = padded(buf, size)
		resumeAt, ok := l.handleBadFrame(path, buf, f, err, isLast, live, chain)
		if !ok {
			return
		}
		off, isSecond = resumeAt, false
	}
}

// handleBadFrame decides whether an unreadable frame is the normal end of a segment, a torn write or
// damage. It is not called if only zeros remain. If valid records resume later in the segment,
// it returns their offset and true.
func (l *Log) handleBadFrame(path string, buf []byte, f Frame, err error, isLast, live bool, chain *Chain) (int64, bool) {
	var resumeAt int64
	var next Chain
	found := false
	// Zeros normally end a segment. But in the last segment of a stopped member, data after the zeros
	// means that records were wiped.
	mayResume := !errors.Is(err, ErrEnd) || (isLast && !live)
	if mayResume {
		resumeAt, next, found = resync(buf, f)
	}
	switch {
	case found:
		what := i18n.ErrorText(err)
		if errors.Is(err, ErrEnd) {
			what = i18n.Textf("records were overwritten with zeros")
		}
		l.startRun()
		l.addDamage(cluster.DamageWAL, path, f.off, i18n.Textf("%s; valid records resume at byte %d", what, resumeAt))
		*chain = next
		return resumeAt, true
	case errors.Is(err, ErrEnd):
		return 0, false
	case isLast && live:
		return 0, false
	case isLast && (errors.Is(err, ErrOverrun) || isTorn(buf, f)):
		l.addDamage(cluster.DamageTornTail, path, f.off, i18n.Textf("the last record was only partly written"))
		return 0, false
	}
	l.startRun()
	l.addDamage(cluster.DamageWAL, path, f.off, i18n.ErrorText(err))
	*chain = Chain{}
	return 0, false
}

// addRecord processes one record that has passed its checksum.
func (l *Log) addRecord(f Frame) error {
	switch f.Type {
	case etcdwal.MetadataType:
		if l.metadata != nil && !bytes.Equal(l.metadata, f.Data) {
			return etcdwal.ErrMetadataConflict
		}
		l.metadata = bytes.Clone(f.Data)
	case etcdwal.StateType:
		var s raftpb.HardState
		if err := proto.Unmarshal(f.Data, &s); err != nil {
			return ErrRecord
		}
		proto.Reset(&l.hardState)
		proto.Merge(&l.hardState, &s)
		if l.beforeSnapshot != nil && l.hardState.GetCommit() >= l.runs[len(l.runs)-1].base {
			l.beforeSnapshot = nil
		}
	case etcdwal.SnapshotType:
		var s walpb.Snapshot
		if err := proto.Unmarshal(f.Data, &s); err != nil {
			return ErrRecord
		}
		l.addSnapshot(&s)
	case etcdwal.EntryType:
		return l.addEntry(f)
	}
	return nil
}

// addSnapshot processes a snapshot record. One beyond the last entry was sent by the leader, and
// the log restarts after it, provided that etcd survived long enough to commit it (see
// undoUncommittedSnapshot).
func (l *Log) addSnapshot(s *walpb.Snapshot) {
	l.snapshots = append(l.snapshots, s.GetIndex())
	r := &l.runs[len(l.runs)-1]
	if s.GetIndex() > r.last() || (r.count() == 0 && s.GetIndex() == r.base) {
		if before := *r; l.beforeSnapshot == nil && before.last() > 0 && s.GetIndex() > l.hardState.GetCommit() {
			l.beforeSnapshot = &before
		}
		*r = entryRun{base: s.GetIndex(), baseTerm: s.GetTerm()}
	}
}

// undoUncommittedSnapshot restores the run that a snapshot record replaced. etcd writes the record
// before the HardState that commits it. If it stops in between, it ignores the record at the next
// start and continues with its previous entries (server/storage/wal/wal.go, ValidSnapshotEntries).
func (l *Log) undoUncommittedSnapshot() {
	if l.beforeSnapshot != nil {
		l.runs[len(l.runs)-1], l.beforeSnapshot = *l.beforeSnapshot, nil
	}
}

// addEntry adds an entry to the current run. If the run already has that index, a new leader
// overwrote uncommitted entries, so the old entry and all later ones are dropped
// (server/storage/wal/wal.go, ReadAll).
func (l *Log) addEntry(f Frame) error {
	e, index, term, err := ParseEntry(f.Data)
	if err != nil {
		return ErrRecord
	}
	segment := len(l.Segments) - 1
	l.Segments[segment].Entries++
	if f.End > math.MaxUint32 || f.End-f.off > maxEntrySize {
		return errTooLong
	}
	ref := Ref{Index: index, Term: term, Segment: uint32(segment), Offset: uint32(f.off), Size: uint32(f.End - f.off)}
	if e.Type == raftpb.EntryNormal && len(e.Data) > 0 {
		ref.Writes, ref.Revokes = wire.Writes(e.Data), wire.RevokesLease(e.Data)
	}
	r := &l.runs[len(l.runs)-1]
	if l.beforeSnapshot != nil {
		if ref.Index != r.base+1 {
			l.undoUncommittedSnapshot()
		}
		l.beforeSnapshot = nil
	}
	switch {
	case r.count() == 0 && (r.base == 0 || ref.Index != r.base+1): // the first entry, unless it follows a snapshot
		*r = entryRun{base: ref.Index - 1}
	case ref.Index <= r.base: // it overwrites the whole run
		*r = entryRun{base: ref.Index - 1}
	case ref.Index > r.last()+1:
		l.addDamage(cluster.DamageWAL, filepath.Join(l.Dir, l.Segments[segment].Name), f.off,
			i18n.Textf("gap in the WAL: entry %d follows entry %d", ref.Index, r.last()))
		l.startRun()
		r = &l.runs[len(l.runs)-1]
		r.base = ref.Index - 1
	default:
		for i := ref.Index; i <= r.last(); i++ {
			if r.at(i).Writes {
				l.overwritten++
			}
		}
		r.truncateAfter(ref.Index - 1)
	}
	r.add(ref)
	if e.Type == raftpb.EntryNormal && len(e.Data) > 0 {
		r.checksumRequest(e.Data)
	}
	l.forced = slices.DeleteFunc(l.forced, func(old uint64) bool { return old >= ref.Index })
	if isForcedRemoval(e) {
		l.forced = append(l.forced, ref.Index)
	}
	for len(l.updates) > 0 && l.updates[len(l.updates)-1].index >= ref.Index {
		l.updates = l.updates[:len(l.updates)-1]
	}
	if u, ok := parseUpdate(ref.Index, e); ok {
		l.updates = append(l.updates, u)
	}
	if c, ok := parseJoin(ref.Index, e); ok {
		l.joins = append(slices.DeleteFunc(l.joins, func(old memberJoin) bool { return old.index >= c.index }), memberJoin{c.index, c.id, bytes.Clone(c.context)})
	}
	return nil
}
