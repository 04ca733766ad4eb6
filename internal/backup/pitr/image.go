package pitr

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/internal/etcd/datadir/walstream"
	"github.com/salvor-project/salvor/internal/vault"
	"github.com/salvor-project/salvor/internal/vault/raftlog"
)

// Image is a snapshot file with the data at a recovery point.
type Image struct {
	datadir.Report
	Base backup.Candidate
	// At is the time of the data, accurate to about the interval between two segments.
	At time.Time
	// Damage is the first damage that the replay ran into, if any.
	Damage error
}

// String returns Text in English.
func (i Image) String() string { return i.Text().String() }

// Text describes what the image was built from.
func (i Image) Text() i18n.Text {
	return i18n.Textf("backup %s and %d log entries: revision %d, as of %s", i.Base.ID, i.Applied, i.Revision, formatTime(i.At))
}

// Source names the image's data by backup and revision. Unlike a time or a deletion, that selects the
// same data however the log continues.
func (i Image) Source() cluster.Source {
	if i.Applied == 0 {
		return cluster.VaultSource(i.Base.ID)
	}
	return cluster.VaultSource(i.Base.ID).At(strconv.FormatInt(i.Revision, 10))
}

// Image builds a snapshot file for a recovery point in the scratch directory dir. It needs free space
// for three times the backup's snapshot, plus four times the log after it.
func (l *Log) Image(ctx context.Context, m RecoveryPoint, dir string) (Image, error) {
	for _, name := range l.Down {
		l.remark("target %s is not responding, and may have more of the log", name)
	}
	if m.Backup != "" {
		l.OnlyBackup(m.Backup)
	} else if _, err := backup.ExcludeOtherClusters(l.backups); err != nil {
		return Image{}, err
	}
	if len(l.backups) == 0 {
		return Image{}, i18n.Errorf("%w: no such backup of this cluster; `salvor vault ls` lists the backups", ErrOutOfRange)
	}
	return l.imageDespiteDamage(ctx, m, dir)
}

func (l *Log) buildImage(ctx context.Context, m RecoveryPoint, dir string) (Image, error) {
	switch {
	case m.Deleted != "":
		return l.beforeDeletion(ctx, m.Deleted, m.DeletedBy, dir)
	case m.Revision > 0:
		return l.atRevision(ctx, m.Revision, dir)
	case !m.At.IsZero():
		return l.atTime(ctx, m.At, dir)
	}
	end, err := l.End(ctx)
	if err != nil {
		return Image{}, err
	}
	if newer, ok := l.NewerBackup(end); ok {
		l.remark("backup %s is newer than the end of the log (%s), and is used instead", newer.ID, formatTime(end.At))
		return l.replayOnto(ctx, newer, goal{}, dir)
	}
	return l.replayToGoal(ctx, goal{inRange: end.inRange, index: end.Index, orLater: true}, dir)
}

// atRevision replays the range that contains a revision, or else the one that ends closest before it.
// A range's last mark may understate its last revision.
func (l *Log) atRevision(ctx context.Context, revision int64, dir string) (Image, error) {
	var best logRange
	var bestEnd int64
	var sources []string
	for _, s := range l.ranges() {
		i := slices.IndexFunc(s.bases, func(c backup.Candidate) bool { return c.Revision <= revision })
		if i < 0 {
			continue
		}
		end := revision // if the end is damaged, the replay will find out
		if headers, err := s.Headers(ctx, s.Last); err == nil {
			end = headers[0].End().Revision
		}
		if end >= revision {
			sources = append(sources, cluster.VaultSource(s.bases[i].ID).At(strconv.FormatInt(revision, 10)).String())
		}
		if end > bestEnd {
			best, bestEnd = s, end
		}
	}
	switch {
	case bestEnd == 0:
		return Image{}, l.outOfRange()
	case len(sources) > 1:
		return Image{}, i18n.Errorf("revision %d occurs more than once, because of a restore: specify one of these sources (newest first): %s", revision, strings.Join(sources, ", "))
	}
	img, err := l.replayToGoal(ctx, goal{inRange: best, index: best.Last, revision: revision}, dir)
	if err == nil && img.Revision < revision {
		err = i18n.Errorf("%w: the nearest revision before %d is %d, from %s", ErrOutOfRange, revision, img.Revision, formatTime(img.At))
	}
	return img, err
}

// atTime builds the last recovery point that is not after t. If the log has a gap there, or did not
// exist yet, it uses a backup alone.
func (l *Log) atTime(ctx context.Context, t time.Time, dir string) (img Image, err error) {
	p, exact, err := l.markAt(ctx, t)
	if err != nil {
		return img, err
	}
	lastBackup := l.backupBefore(t)
	switch {
	case !exact && time.Until(t) > maxClockSkew:
		return img, i18n.Errorf("%w: %s is in the future", ErrOutOfRange, formatTime(t))
	case lastBackup.Created.Sub(p.At) > raftlog.Slack:
		img, err = l.replayOnto(ctx, lastBackup, goal{}, dir)
	case p.Index > 0:
		img, err = l.replayToGoal(ctx, goal{inRange: p.inRange, index: p.Index}, dir)
	default:
		err = l.outOfRange()
	}
	if c, ok := l.backupForPrintedTime(t); ok && errors.Is(err, ErrOutOfRange) {
		img, err = l.replayOnto(ctx, c, goal{}, dir)
	}
	if err == nil && t.Sub(img.At) > raftlog.Slack {
		l.remark("the last recovery point before %s is %s", formatTime(t), formatTime(img.At))
	}
	return img, err
}

// backupBefore returns the last usable backup that is not later than t, or the zero value.
func (l *Log) backupBefore(t time.Time) (last backup.Candidate) {
	for _, c := range l.backups {
		if c.Usable() && !c.Created.After(t) && c.Created.After(last.Created) {
			last = c
		}
	}
	return last
}

// backupForPrintedTime returns the backup to use if t is a backup's time as Salvor prints it, in
// whole seconds. That backup may be up to a second later than t and hold the change that the
// operator wants to undo, so an earlier one of any age is preferred.
func (l *Log) backupForPrintedTime(t time.Time) (backup.Candidate, bool) {
	var first backup.Candidate
	found := false
	for _, c := range l.backups {
		if c.Usable() && c.Created.Truncate(time.Second).Equal(t) && (!found || c.Created.Before(first.Created)) {
			first, found = c, true
		}
	}
	if earlier := l.backupBefore(t); found && earlier.ID != "" {
		return earlier, true
	}
	return first, found
}

// goal is where a replay ends: at the entry index, or earlier if it reaches revision. The zero goal
// replays nothing.
type goal struct {
	inRange  logRange
	index    uint64
	revision int64
	// orLater accepts a backup that is newer than the goal.
	orLater bool
}

// passed reports whether data at a raft index and a revision is newer than the goal.
func (g goal) passed(index uint64, revision int64) bool {
	return g.index > 0 && index > g.index || g.revision > 0 && revision > g.revision
}

// errBackupTooNew reports that a backup's data is past the goal, although its manifest was not.
var errBackupTooNew = i18n.Errorf("the backup is newer than the recovery point")

var errOtherHistory = i18n.Errorf("the backup and the log belong to different histories")

// replayToGoal replays the log on the newest backup before a goal. It falls back on older backups if that
// one is unusable.
func (l *Log) replayToGoal(ctx context.Context, g goal, dir string) (Image, error) {
	failed := l.outOfRange()
	for _, base := range g.inRange.bases {
		if g.passed(base.Index(), base.Revision) {
			continue
		}
		switch img, err := l.replayOnto(ctx, base, g, dir); {
		case errors.Is(err, vault.ErrChunk), errors.Is(err, errOtherHistory):
			l.remark("%v", err)
			failed = err
		case !errors.Is(err, errBackupTooNew):
			return img, err
		}
	}
	return Image{}, failed
}

// replayOnto fetches a backup, replays the log on it up to a goal, and writes the result below dir.
func (l *Log) replayOnto(ctx context.Context, base backup.Candidate, g goal, dir string) (Image, error) {
	if base.ThroughAPI() && l.AllowObjects {
		return Image{Base: base, At: base.Created}, nil
	}
	work := filepath.Join(dir, "replay")
	if err := errors.Join(os.RemoveAll(work), os.Mkdir(work, 0o700)); err != nil {
		return Image{}, err
	}
	source := datadir.Source{DB: filepath.Join(work, "backup.db"), Until: g.revision}
	if _, err := l.vault.Fetch(ctx, base, source.DB); err != nil {
		return Image{}, err
	}
	defer os.Remove(source.DB)
	db, err := datadir.ReadMetadata(ctx, source.DB)
	if err != nil {
		return Image{}, err
	}
	if g.passed(db.ConsistentIndex, db.Revision) && !g.orLater {
		return Image{}, errBackupTooNew
	}
	img, end := Image{Base: base}, raftlog.Mark{At: base.Created}
	if g.index > db.ConsistentIndex {
		source.WALDir = filepath.Join(work, "log")
		defer os.RemoveAll(source.WALDir)
		if end, err = l.fetchLog(ctx, db, g, source.WALDir); err != nil {
			return Image{}, err
		}
	}
	if img.Report, err = datadir.Salvage(ctx, source, filepath.Join(work, "image.db"), nil); err != nil {
		return Image{}, err
	}
	img.At = end.At
	fellShort := img.Revision < end.Revision || g.revision == 0 && img.LastIndex < g.index
	if fellShort {
		return Image{}, i18n.Errorf("%w: replaying the log on %s yields revision %d, but the cluster had reached %d", errOtherHistory, base.ID, img.Revision, end.Revision)
	}
	return img, nil
}

var errGoalReached = i18n.Errorf("the recovery point was reached")

// fetchLog writes the entries from the db's consistent index up to a goal to a WAL in dir. It returns
// the time of the goal, and a lower bound for the cluster's revision at that point.
func (l *Log) fetchLog(ctx context.Context, db cluster.DB, g goal, dir string) (end raftlog.Mark, err error) {
	opener, err := l.vault.LogDecrypter()
	if err != nil {
		return end, err
	}
	w, err := datadir.CreateWAL(dir, db)
	if err != nil {
		return end, err
	}
	err = g.inRange.Read(ctx, opener, raftlog.Span{First: db.ConsistentIndex, Last: g.index}, func(h raftlog.Header, entries []raftlog.Entry) error {
		if e := entries[0]; e.Index == db.ConsistentIndex && db.Term > 0 && e.Term != db.Term {
			return i18n.Errorf("%w: entry %d has term %d in the backup and term %d in the log", errOtherHistory, e.Index, db.Term, e.Term)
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
			if !g.passed(m.Index, m.Revision) {
				end.Revision = m.Revision
			}
			if g.passed(m.Index+1, m.Revision+1) { // the mark is at the goal, or past it
				return errGoalReached
			}
		}
		return nil
	})
	if errors.Is(err, errGoalReached) {
		err = nil
	}
	if err != nil && end.Revision > 0 && ctx.Err() == nil {
		err = i18n.Errorf("the log cannot be read past revision %d (%s): %w", end.Revision, formatTime(end.At), err)
	}
	return end, errors.Join(err, w.Close())
}
