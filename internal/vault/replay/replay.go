// Package replay applies the shipped log to a backup. A Job lets a host do that itself, so that the
// data does not pass through the machine that has the credentials and the private key.
package replay

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/internal/etcd/datadir/walstream"
	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/vault/crypt"
	"github.com/salvor-project/salvor/internal/vault/raftlog"
)

// Goal is where a replay ends: at the entry Index, or earlier if it reaches Revision. The zero Goal
// replays nothing.
type Goal struct {
	Index    uint64
	Revision int64
	// OrLater accepts a backup that is newer than the goal.
	OrLater bool
}

// Passed reports whether data at a raft index and a revision is newer than the goal.
func (g Goal) Passed(index uint64, revision int64) bool {
	return g.Index > 0 && index > g.Index || g.Revision > 0 && revision > g.Revision
}

var (
	// ErrTooNew reports that a backup's data is past the goal, although its manifest was not.
	ErrTooNew = i18n.Errorf("the backup is newer than the recovery point")
	// ErrOtherHistory reports that the log does not continue a backup.
	ErrOtherHistory = i18n.Errorf("the backup and the log belong to different histories")

	errGoalReached = i18n.Errorf("the recovery point was reached")
)

// Log is a timeline, and how far to replay it.
type Log struct {
	Goal
	Reader    *raftlog.Reader
	Decrypter *crypt.Decrypter
}

// Result describes the snapshot that a replay has written.
type Result struct {
	datadir.Report
	// At is the time of the data, accurate to about the interval between two segments.
	At time.Time
}

// Onto replays the log on a backup whose snapshot is at path. write turns a db and a WAL into the result.
func (l Log) Onto(ctx context.Context, base catalog.Manifest, path string, write func(context.Context, cluster.MemberFiles) (datadir.Report, error)) (Result, error) {
	db, err := datadir.ReadMetadata(ctx, path)
	if err != nil {
		return Result{}, err
	}
	if l.Passed(db.ConsistentIndex, db.Revision) && !l.OrLater {
		return Result{}, ErrTooNew
	}
	source, end := cluster.MemberFiles{DB: path, Until: l.Revision}, raftlog.Mark{At: base.Created}
	if l.Index > db.ConsistentIndex {
		source.WALDir = filepath.Join(filepath.Dir(path), "log")
		defer os.RemoveAll(source.WALDir)
		if end, err = l.fetch(ctx, db, source.WALDir); err != nil {
			return Result{}, err
		}
	}
	r, err := write(ctx, source)
	if err != nil {
		return Result{}, err
	}
	if fellShort := r.Revision < end.Revision || l.Revision == 0 && r.LastIndex < l.Index; fellShort {
		return Result{}, i18n.Errorf("%w: replaying the log on %s yields revision %d, but the cluster had reached %d", ErrOtherHistory, base.ID, r.Revision, end.Revision)
	}
	return Result{r, end.At}, nil
}

// fetch writes the entries from the db's consistent index up to the goal to a WAL in dir. It returns
// the time of the goal, and a lower bound for the cluster's revision at that point.
func (l Log) fetch(ctx context.Context, db cluster.DB, dir string) (end raftlog.Mark, err error) {
	w, err := datadir.CreateWAL(dir, db)
	if err != nil {
		return end, err
	}
	err = l.Reader.Read(ctx, l.Decrypter, raftlog.Span{First: db.ConsistentIndex, Last: l.Index}, func(h raftlog.Header, entries []raftlog.Entry) error {
		if e := entries[0]; e.Index == db.ConsistentIndex && db.Term > 0 && e.Term != db.Term {
			return i18n.Errorf("%w: entry %d has term %d in the backup and term %d in the log", ErrOtherHistory, e.Index, db.Term, e.Term)
		}
		all := make([]walstream.Entry, len(entries))
		for i, e := range entries {
			all[i] = walstream.Entry(e)
		}
		if err := w.Append(all); err != nil {
			return err
		}
		for _, m := range h.Marks {
			end.At = m.At
			if !l.Passed(m.Index, m.Revision) {
				end.Revision = m.Revision
			}
			if l.Passed(m.Index+1, m.Revision+1) { // the mark is at the goal, or past it
				return errGoalReached
			}
		}
		return nil
	})
	if errors.Is(err, errGoalReached) {
		err = nil
	}
	if err != nil && end.Revision > 0 && ctx.Err() == nil {
		err = i18n.Errorf("the log cannot be read past revision %d (%s): %w", end.Revision, end.At.UTC().Format(time.RFC3339), err)
	}
	return end, errors.Join(err, w.Close())
}
