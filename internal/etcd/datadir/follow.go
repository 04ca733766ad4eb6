package datadir

import (
	"bytes"
	"errors"
	"io"
	"math"
	"os"
	"slices"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/etcd/server/v3/storage/wal/walpb"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// Entry is one entry of raft's log.
type Entry struct {
	Index, Term uint64
	Type        int32
	Data        []byte
}

// Applied is the last entry that a living member says it has applied.
type Applied struct{ Index, Term uint64 }

// ErrReplaced says that the log which was followed is no longer the member's.
var ErrReplaced = i18n.Errorf("the member's log was replaced")

// followChunk is how much of a file is read at once, unless a record is longer.
const followChunk = 128 << 10

// Follower reads the committed entries of a log while etcd writes it. It takes no
// lock: etcd's purge would stop at the locked file, and its disk would fill.
type Follower struct {
	of   cluster.ID
	dirs []string

	file  *os.File
	at    LogFile
	off   int64
	chain chain
	buf   []byte

	// from is the first index that is wanted, next the first not known to be committed.
	from, next uint64
	// pending may still be overwritten by another leader; ready are committed.
	pending, ready []Entry
	readyBytes     int
}

// Follow reads the log of a member of a cluster from an index on. Its files may be
// spread over several folders, of which etcd's own comes first.
func Follow(of cluster.ID, from uint64, dirs ...string) *Follower {
	return &Follower{of: of, dirs: dirs, from: from, next: from}
}

// Close gives the file back that is being read.
func (f *Follower) Close() {
	if f.file != nil {
		_ = f.file.Close() // it was only read
		f.file = nil
	}
}

// Read gives the next committed entries, about limit bytes at most, and none when
// there is nothing new. They follow each other; where the log lacks entries, the first
// has a later index than expected.
//
// etcd writes that an entry is committed only with the next one. What the member has
// applied therefore counts too, and nothing beyond it is given; with the zero Applied
// the log's own word counts alone. After an error the Follower is of no use.
func (f *Follower) Read(applied Applied, limit int) ([]Entry, error) {
	for more := true; more && f.readyBytes < limit; {
		var err error
		if more, err = f.advance(); err != nil {
			return nil, i18n.Errorf("read etcd's log: %w", err)
		}
	}
	// An entry of the applied one's term came from the same leader, and so did all before it.
	for _, e := range slices.Backward(f.pending) {
		if e.Index <= applied.Index && e.Term == applied.Term {
			f.commit(e.Index)
			break
		}
	}
	if applied.Index == 0 {
		applied.Index = math.MaxUint64
	}
	n := 0
	for n < len(f.ready) && f.ready[n].Index <= applied.Index && f.ready[n].Index == f.ready[0].Index+uint64(n) {
		f.readyBytes -= len(f.ready[n].Data)
		n++
	}
	out := f.ready[:n:n]
	f.ready = slices.Clone(f.ready[n:])
	return out, nil
}

// advance reads on, and tells whether there may be more.
func (f *Follower) advance() (bool, error) {
	if f.file == nil {
		return true, f.begin()
	}
	if moved, _, err := f.records(); moved || err != nil {
		return moved, err
	}
	files, err := LogFiles(f.dirs...)
	if err != nil {
		return false, err
	}
	i := slices.IndexFunc(files, func(l LogFile) bool { return l.Seq > f.at.Seq })
	if i < 0 {
		return false, f.stillThere()
	}
	// Only now is the file known to be finished: its end may have come since.
	moved, clean, err := f.records()
	if moved || err != nil {
		return moved, err
	}
	if !clean || files[i].Seq != f.at.Seq+1 {
		f.pending, f.chain = nil, chain{}
	}
	return true, f.open(files[i])
}

// begin opens the file in which the first wanted entry lies, or the oldest.
func (f *Follower) begin() error {
	files, err := LogFiles(f.dirs...)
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

func (f *Follower) open(l LogFile) (err error) {
	f.Close()
	f.at, f.off = l, 0
	f.file, err = os.Open(l.Path)
	return err
}

// stillThere makes sure that the newest file is the one that is open.
func (f *Follower) stillThere() error {
	held, err := f.file.Stat()
	if err != nil {
		return err
	}
	if now, err := os.Stat(f.at.Path); err != nil || !os.SameFile(held, now) {
		return ErrReplaced
	}
	return nil
}

// records takes the whole records of the next chunk. clean tells that nothing but
// unwritten space follows them; all else is a record being written, or damage.
func (f *Follower) records() (moved, clean bool, err error) {
	buf, err := f.chunk()
	if err != nil {
		return false, false, err
	}
	for at := int64(0); ; {
		r, err := parseFrame(buf, at)
		if err != nil {
			return at > 0, errors.Is(err, errEnd), nil
		}
		if !f.chain.accepts(r) {
			if f.off == 0 { // it does not go on from the file before
				return false, false, ErrReplaced
			}
			return at > 0, false, nil
		}
		if err := f.take(r); err != nil {
			return false, false, err
		}
		f.off, at = f.off+r.end-at, r.end
	}
}

// chunk reads enough to hold the next record, if the file does.
func (f *Follower) chunk() ([]byte, error) {
	for size := followChunk; ; size *= 4 {
		f.buf = slices.Grow(f.buf[:0], size)[:size]
		n, err := f.file.ReadAt(f.buf, f.off)
		if err != nil && !errors.Is(err, io.EOF) {
			return nil, err
		}
		if _, err := parseFrame(f.buf[:n], 0); n < size || !errors.Is(err, errOverrun) {
			return f.buf[:n], nil
		}
	}
}

func (f *Follower) take(r frame) error {
	switch r.kind {
	case wal.MetadataType:
		var m etcdserverpb.Metadata
		if proto.Unmarshal(r.data, &m) != nil || cluster.ID(m.GetClusterID()) != f.of {
			return i18n.Errorf("%s is not of cluster %s", f.at.Path, f.of)
		}
	case wal.StateType:
		var s raftpb.HardState
		if !isState(r.data) || proto.Unmarshal(r.data, &s) != nil {
			return errRecord
		}
		f.commit(s.GetCommit())
	case wal.SnapshotType:
		var s walpb.Snapshot
		if proto.Unmarshal(r.data, &s) != nil {
			return errRecord
		}
		own := slices.ContainsFunc(f.pending, func(e Entry) bool { return e.Index == s.GetIndex() && e.Term == s.GetTerm() })
		if s.GetIndex() >= f.next && !own {
			f.pending = nil // a leader's: the commit that follows does not speak for them
		}
	case wal.EntryType:
		return f.takeEntry(r)
	}
	return nil
}

func (f *Follower) takeEntry(r frame) error {
	e, index, term, err := wireEntry(r.data)
	if err != nil {
		return errRecord
	}
	if index < f.next && f.next > f.from {
		return ErrReplaced // raft never writes a committed entry again; --force-new-cluster does
	}
	n := len(f.pending)
	for n > 0 && f.pending[n-1].Index+1 != index {
		n--
	}
	f.pending = f.pending[:n]
	if index >= f.next {
		f.pending = append(f.pending, Entry{index, term, int32(e.kind), bytes.Clone(e.data)})
	}
	return nil
}

func (f *Follower) commit(index uint64) {
	for len(f.pending) > 0 && f.pending[0].Index <= index {
		e := f.pending[0]
		f.ready, f.pending = append(f.ready, e), f.pending[1:]
		f.next, f.readyBytes = e.Index+1, f.readyBytes+len(e.Data)
	}
}
