package datadir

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
)

// walLog is the result of reading a WAL frame by frame.
type walLog struct {
	dir      string
	segments []cluster.Segment
	modified time.Time
	metadata []byte
	hard     raftpb.HardState
	// snapshots holds the indexes of the snapshot records, in WAL order.
	snapshots []uint64
	// joined holds the entries that added members, in WAL order.
	joined []memberJoin
	// forced holds the indexes of the member removals written by --force-new-cluster.
	forced []uint64
	// beforeSnapshot is the run that a leader's snapshot record replaced. It is kept until something
	// shows that etcd continued from that snapshot, and is nil otherwise.
	beforeSnapshot *entryRun
	// runs holds the stretches of entries between damage. The last one may be empty.
	runs   []entryRun
	damage []cluster.Damage
	intact bool
	// buf holds the segment that is being read.
	buf []byte
}

// readWAL reads every segment of a WAL. live means that etcd is writing it, so an incomplete last
// record is not damage.
func readWAL(ctx context.Context, dir string, live bool) (*walLog, error) {
	names, err := segmentNames(dir)
	if err != nil {
		return nil, err
	}
	l := &walLog{dir: dir, intact: true, runs: []entryRun{{}}}
	if len(names) == 0 {
		l.addDamage(cluster.DamageWALMissing, dir, -1, withMissingWALHint(i18n.Textf("the directory contains no WAL files"), dir))
		return l, nil
	}
	var c crcChain
	for i, n := range names {
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		if i > 0 && n.seq != names[i-1].seq+1 {
			l.startRun()
			l.addDamage(cluster.DamageWALMissing, filepath.Join(dir, n.name), -1,
				i18n.Textf("the files between %s and this one are missing", names[i-1].name))
			c = crcChain{}
		}
		l.readSegment(n, i == len(names)-1, live, &c)
	}
	l.undoUncommittedSnapshot()
	l.dropUncertainEntries()
	l.buf = nil
	return l, nil
}

// addDamage records damage. Anything but a torn tail means that the WAL is no longer intact.
func (l *walLog) addDamage(kind cluster.DamageKind, file string, off int64, what i18n.Text) {
	l.damage = append(l.damage, cluster.NewDamage(kind, file, off, what))
	if kind != cluster.DamageTornTail {
		l.intact = false
	}
}

// startRun starts a new run, because the following entries do not connect to the previous ones.
func (l *walLog) startRun() {
	last := len(l.runs) - 1
	l.runs[last].commit = l.hard.GetCommit()
	if l.beforeSnapshot != nil { // the damage hides whether etcd continued from the snapshot, so keep both runs
		l.beforeSnapshot.commit = l.hard.GetCommit()
		l.runs = append(l.runs[:last], *l.beforeSnapshot, l.runs[last])
		l.beforeSnapshot = nil
	}
	l.runs = append(l.runs, entryRun{})
}

// dropUncertainEntries truncates each run whose last entries may have been overwritten within the
// damage after it. If a later run starts in a higher term at or before the run's end, only the
// run's committed entries are certain.
func (l *walLog) dropUncertainEntries() {
	for i := range l.runs {
		r := &l.runs[i]
		for _, later := range l.runs[i+1:] {
			if r.count() == 0 || later.count() == 0 {
				continue
			}
			if later.base < r.last() && later.at(later.base+1).term > r.at(r.last()).term && r.commit < r.last() {
				r.truncateAfter(max(r.commit, r.base))
			}
		}
	}
}

// readSegment reads one WAL file.
func (l *walLog) readSegment(n segmentName, last, live bool, c *crcChain) {
	path := filepath.Join(l.dir, n.name)
	buf, err := readInto(path, &l.buf)
	if err != nil {
		l.startRun()
		l.addDamage(cluster.DamageWAL, path, 0, i18n.Textf("cannot read: %v", err))
		*c = crcChain{}
		return
	}
	l.segments = append(l.segments, cluster.Segment{Name: n.name, Size: int64(len(buf))})
	if info, err := os.Stat(path); err == nil && info.ModTime().After(l.modified) {
		l.modified = info.ModTime()
	}
	for off, second := int64(0), false; ; {
		f, err := parseFrame(buf, off)
		if err == nil {
			next := *c
			if !hasValidType(f, second) {
				err = errRecord
			} else if next.accepts(f) {
				if err = l.addRecord(f); err == nil {
					*c, off, second = next, f.end, off == 0
					continue
				}
			} else {
				err = i18n.Errorf("%w: the record's stored checksum is %x", etcdwal.ErrCRCMismatch, f.crc)
			}
		}
		resumeAt, ok := l.handleBadFrame(path, buf, f, err, last, live, c)
		if !ok {
			return
		}
		off, second = resumeAt, false
	}
}

// handleBadFrame decides whether an unreadable frame is the normal end of a segment, a torn write or
// damage. If valid records resume later in the segment, it returns their offset and true.
func (l *walLog) handleBadFrame(path string, buf []byte, f frame, err error, last, live bool, c *crcChain) (int64, bool) {
	var resumeAt int64
	var next crcChain
	found := false
	// Zeros normally end a segment. But in the last segment of a stopped member, data after the zeros
	// means that records were wiped.
	mayResume := !errors.Is(err, errEnd) || (last && !live && !allZero(buf[min(f.off, int64(len(buf))):]))
	if mayResume {
		resumeAt, next, found = resync(buf, f)
	}
	switch {
	case found:
		what := i18n.ErrorText(err)
		if errors.Is(err, errEnd) {
			what = i18n.Textf("records were overwritten with zeros")
		}
		l.startRun()
		l.addDamage(cluster.DamageWAL, path, f.off, i18n.Textf("%s; valid records resume at byte %d", what, resumeAt))
		*c = next
		return resumeAt, true
	case errors.Is(err, errEnd):
		return 0, false
	case last && live:
		return 0, false
	case last && (errors.Is(err, errOverrun) || isTorn(buf, f)):
		l.addDamage(cluster.DamageTornTail, path, f.off, i18n.Textf("the last record was only partly written"))
		return 0, false
	}
	l.startRun()
	l.addDamage(cluster.DamageWAL, path, f.off, i18n.ErrorText(err))
	*c = crcChain{}
	return 0, false
}

// addRecord processes one record that has passed its checksum.
func (l *walLog) addRecord(f frame) error {
	switch f.kind {
	case etcdwal.MetadataType:
		if l.metadata != nil && !bytes.Equal(l.metadata, f.data) {
			return etcdwal.ErrMetadataConflict
		}
		l.metadata = bytes.Clone(f.data)
	case etcdwal.StateType:
		var s raftpb.HardState
		if err := proto.Unmarshal(f.data, &s); err != nil {
			return errRecord
		}
		proto.Reset(&l.hard)
		proto.Merge(&l.hard, &s)
		if l.beforeSnapshot != nil && l.hard.GetCommit() >= l.runs[len(l.runs)-1].base {
			l.beforeSnapshot = nil
		}
	case etcdwal.SnapshotType:
		var s walpb.Snapshot
		if err := proto.Unmarshal(f.data, &s); err != nil {
			return errRecord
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
func (l *walLog) addSnapshot(s *walpb.Snapshot) {
	l.snapshots = append(l.snapshots, s.GetIndex())
	r := &l.runs[len(l.runs)-1]
	if s.GetIndex() > r.last() || (r.count() == 0 && s.GetIndex() == r.base) {
		if before := *r; l.beforeSnapshot == nil && before.last() > 0 && s.GetIndex() > l.hard.GetCommit() {
			l.beforeSnapshot = &before
		}
		*r = entryRun{base: s.GetIndex(), baseTerm: s.GetTerm()}
	}
}

// undoUncommittedSnapshot restores the run that a snapshot record replaced. etcd writes the record
// before the HardState that commits it. If it stops in between, it ignores the record at the next
// start and continues with its previous entries (server/storage/wal/wal.go, ValidSnapshotEntries).
func (l *walLog) undoUncommittedSnapshot() {
	if l.beforeSnapshot != nil {
		l.runs[len(l.runs)-1], l.beforeSnapshot = *l.beforeSnapshot, nil
	}
}

// addEntry adds an entry to the current run. If the run already has that index, a new leader
// overwrote uncommitted entries, so the old entry and all later ones are dropped
// (server/storage/wal/wal.go, ReadAll).
func (l *walLog) addEntry(f frame) error {
	e, index, term, err := wireEntry(f.data)
	if err != nil {
		return errRecord
	}
	number := len(l.segments) - 1
	l.segments[number].Entries++
	if f.end > math.MaxUint32 || f.end-f.off > maxEntrySize {
		return errTooLong
	}
	ref := entryRef{index: index, term: term, segment: uint32(number), off: uint32(f.off), size: uint32(f.end - f.off)}
	if e.kind == raftpb.EntryNormal && len(e.data) > 0 {
		ref.writes, ref.revokes = requestWrites(e.data), revokesLease(e.data)
	}
	r := &l.runs[len(l.runs)-1]
	if l.beforeSnapshot != nil {
		if ref.index != r.base+1 {
			l.undoUncommittedSnapshot()
		}
		l.beforeSnapshot = nil
	}
	switch {
	case r.count() == 0 && (r.base == 0 || ref.index != r.base+1):
		*r = entryRun{base: ref.index - 1}
	case ref.index <= r.base:
		*r = entryRun{base: ref.index - 1}
	case ref.index > r.last()+1:
		l.addDamage(cluster.DamageWAL, filepath.Join(l.dir, l.segments[number].Name), f.off,
			i18n.Textf("gap in the WAL: entry %d follows entry %d", ref.index, r.last()))
		l.startRun()
		r = &l.runs[len(l.runs)-1]
		r.base = ref.index - 1
	default:
		r.truncateAfter(ref.index - 1)
	}
	r.add(ref)
	if e.kind == raftpb.EntryNormal && len(e.data) > 0 {
		r.checksumRequest(e.data)
	}
	l.forced = slices.DeleteFunc(l.forced, func(old uint64) bool { return old >= ref.index })
	if isForcedRemoval(e) {
		l.forced = append(l.forced, ref.index)
	}
	if c, ok := parseJoin(ref.index, e); ok {
		l.joined = append(slices.DeleteFunc(l.joined, func(old memberJoin) bool { return old.index >= c.index }), memberJoin{c.index, c.id, bytes.Clone(c.context)})
	}
	return nil
}
