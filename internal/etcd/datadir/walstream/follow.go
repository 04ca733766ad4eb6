// Package walstream reads the committed entries of a running member's WAL, for shipping, and decodes
// the writes in them. It never locks or changes etcd's files.
package walstream

import (
	"bytes"
	"errors"
	"io"
	"math"
	"os"
	"slices"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	etcdwal "go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/etcd/server/v3/storage/wal/walpb"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/etcd/datadir/internal/wal"
)

// Entry is one entry of the raft log.
type Entry struct {
	Index, Term uint64
	Type        int32
	Data        []byte
}

// Applied identifies the last entry that a running member reports as applied.
type Applied struct{ Index, Term uint64 }

// ErrReplaced means that the WAL being followed is no longer the member's WAL.
var ErrReplaced = i18n.Errorf("the member's WAL was replaced")

// followChunk is how many bytes are read at once, unless a single record is larger.
const followChunk = 128 << 10

// Follower reads the committed entries of a WAL while etcd is writing it. It takes no file locks,
// because etcd stops purging at a locked file and would eventually fill its disk.
type Follower struct {
	// Pin, if not nil, supplies the file to read if the WAL was deleted before the first Read.
	Pin *Pin

	clusterID cluster.ID
	dirs      []string

	file    *os.File
	current File
	off     int64
	chain   wal.Chain
	buf     []byte

	// from is the first index requested, and next the first one not yet known to be committed.
	from, next uint64
	// pending entries may still be overwritten by a new leader. ready entries are committed.
	pending, ready []Entry
	readyBytes     int
}

// Follow returns a Follower for the WAL of a member of the given cluster (0 for any), starting at index from.
// The files may be spread over several directories; etcd's own WAL directory must come first.
func Follow(clusterID cluster.ID, from uint64, dirs ...string) *Follower {
	return &Follower{clusterID: clusterID, dirs: dirs, from: from, next: from}
}

// Close closes the current file.
func (f *Follower) Close() {
	if f.file != nil {
		_ = f.file.Close() // read-only
		f.file = nil
	}
}

// Read returns the next committed entries, up to roughly limit bytes, or none if there is nothing
// new. The entries are consecutive. If the WAL has a gap, the first one has a higher index than the
// caller expects.
//
// etcd records a commit in the WAL only when it writes the next entry. Entries up to applied are
// therefore also treated as committed, and no later ones are returned. If applied is zero, only the
// WAL's own commit index is used. The Follower must not be used after an error.
func (f *Follower) Read(applied Applied, limit int) ([]Entry, error) {
	for more := true; more && f.readyBytes < limit; {
		var err error
		if more, err = f.advance(); err != nil {
			return nil, i18n.Errorf("read etcd's WAL: %w", err)
		}
	}
	// An entry in the applied entry's term came from the same leader, so it and all earlier ones are
	// committed.
	for _, e := range slices.Backward(f.pending) {
		if e.Index <= applied.Index && e.Term == applied.Term {
			f.commit(e.Index)
			break
		}
	}
	if applied.Index == 0 {
		applied.Index = math.MaxUint64
	}
	n := 0 // the number of ready entries that are applied and consecutive
	for n < len(f.ready) && f.ready[n].Index <= applied.Index && f.ready[n].Index == f.ready[0].Index+uint64(n) {
		f.readyBytes -= len(f.ready[n].Data)
		n++
	}
	out := f.ready[:n:n]
	f.ready = slices.Clone(f.ready[n:])
	return out, nil
}

// advance reads more records and reports whether still more may be available.
func (f *Follower) advance() (bool, error) {
	if f.file == nil {
		return true, f.openFirst()
	}
	if progressed, _, err := f.readRecords(); progressed || err != nil {
		return progressed, err
	}
	files, err := Files(f.dirs...)
	if err != nil {
		if isMissing(f.current) { // etcd may still be writing to it; see Pin
			return false, nil
		}
		return false, err
	}
	i := slices.IndexFunc(files, func(l File) bool { return l.Seq > f.current.Seq })
	if i < 0 {
		return false, f.checkNotReplaced()
	}
	// The next file exists, so this one is complete. Its last records may have been written just now.
	progressed, atCleanEnd, err := f.readRecords()
	if progressed || err != nil {
		return progressed, err
	}
	if !atCleanEnd || files[i].Seq != f.current.Seq+1 {
		f.pending, f.chain = nil, wal.Chain{}
	}
	return true, f.open(files[i])
}

// openFirst opens the file that contains index f.from, or else the oldest file.
func (f *Follower) openFirst() error {
	files, err := Files(f.dirs...)
	if err != nil && f.Pin != nil {
		if f.file, f.current = f.Pin.reopen(); f.file != nil {
			return nil
		}
	}
	if err != nil {
		return err
	}
	first := files[0]
	for _, l := range files {
		if l.Index <= f.from {
			first = l
		}
	}
	return f.open(first)
}

func (f *Follower) open(l File) (err error) {
	f.Close()
	f.current, f.off = l, 0
	f.file, err = os.Open(l.Path)
	return err
}

// checkNotReplaced returns ErrReplaced unless the open file is still the one at its path.
func (f *Follower) checkNotReplaced() error {
	held, err := f.file.Stat()
	if err != nil {
		return err
	}
	if now, err := os.Stat(f.current.Path); err != nil || !os.SameFile(held, now) {
		return ErrReplaced
	}
	return nil
}

// readRecords processes the complete records in the next chunk. atCleanEnd means that only unwritten
// space follows them, as opposed to a partly written record or damage.
func (f *Follower) readRecords() (progressed, atCleanEnd bool, err error) {
	buf, err := f.readChunk()
	if err != nil {
		return false, false, err
	}
	for at := int64(0); ; {
		r, err := wal.ParseFrame(buf, at)
		if err != nil {
			return at > 0, errors.Is(err, wal.ErrEnd), nil
		}
		if !f.chain.Accepts(r) {
			if f.off == 0 { // the checksum does not continue from the previous file
				return false, false, ErrReplaced
			}
			return at > 0, false, nil
		}
		if err := f.addRecord(r); err != nil {
			return false, false, err
		}
		f.off, at = f.off+r.End-at, r.End
	}
}

// readChunk reads enough to contain the next record, if the file has a complete one.
func (f *Follower) readChunk() ([]byte, error) {
	for size := followChunk; ; size *= 4 {
		f.buf = slices.Grow(f.buf[:0], size)[:size]
		n, err := f.file.ReadAt(f.buf, f.off)
		if err != nil && !errors.Is(err, io.EOF) {
			return nil, err
		}
		if _, err := wal.ParseFrame(f.buf[:n], 0); n < size || !errors.Is(err, wal.ErrOverrun) {
			return f.buf[:n], nil
		}
	}
}

// addRecord queues an entry, commits pending entries for a HardState, and checks the metadata's cluster ID.
func (f *Follower) addRecord(r wal.Frame) error {
	switch r.Type {
	case etcdwal.MetadataType:
		var m etcdserverpb.Metadata
		if proto.Unmarshal(r.Data, &m) != nil || f.clusterID != 0 && cluster.ID(m.GetClusterID()) != f.clusterID {
			return i18n.Errorf("%s does not belong to cluster %s", f.current.Path, f.clusterID)
		}
	case etcdwal.StateType:
		var s raftpb.HardState
		if !wal.IsHardState(r.Data) || proto.Unmarshal(r.Data, &s) != nil {
			return wal.ErrRecord
		}
		f.commit(s.GetCommit())
	case etcdwal.SnapshotType:
		var s walpb.Snapshot
		if proto.Unmarshal(r.Data, &s) != nil {
			return wal.ErrRecord
		}
		isLocalSnapshot := slices.ContainsFunc(f.pending, func(e Entry) bool { return e.Index == s.GetIndex() && e.Term == s.GetTerm() })
		if s.GetIndex() >= f.next && !isLocalSnapshot {
			f.pending = nil // the leader sent this snapshot, so the next commit does not cover them
		}
	case etcdwal.EntryType:
		return f.addEntry(r)
	}
	return nil
}

// addEntry adds an entry to the pending ones, and drops those that it overwrites or does not follow.
func (f *Follower) addEntry(r wal.Frame) error {
	e, index, term, err := wal.ParseEntry(r.Data)
	if err != nil {
		return wal.ErrRecord
	}
	if index < f.next && f.next > f.from {
		return ErrReplaced // raft never rewrites a committed entry, but --force-new-cluster does
	}
	n := len(f.pending)
	for n > 0 && f.pending[n-1].Index+1 != index {
		n--
	}
	f.pending = f.pending[:n]
	if index >= f.next {
		f.pending = append(f.pending, Entry{index, term, int32(e.Type), bytes.Clone(e.Data)})
	}
	return nil
}

// commit moves the pending entries up to index to the ready ones.
func (f *Follower) commit(index uint64) {
	for len(f.pending) > 0 && f.pending[0].Index <= index {
		e := f.pending[0]
		f.ready, f.pending = append(f.ready, e), f.pending[1:]
		f.next, f.readyBytes = e.Index+1, f.readyBytes+len(e.Data)
	}
}
