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
	"github.com/salvor-project/salvor/internal/vault"
	"github.com/salvor-project/salvor/internal/vault/raftlog"
	"github.com/salvor-project/salvor/internal/vault/replay"
)

// Image is a snapshot file with the data at a recovery point.
type Image struct {
	datadir.Report
	Base backup.Candidate
	// At is the time of the data, accurate to about the interval between two segments.
	At time.Time
	// Damage is the first damage that the replay ran into, if any.
	Damage error
	// Delegated is true if the file is where Log.Delegate has written it.
	Delegated bool
	// Terminating lists the namespaces that are being deleted at a point that was chosen by time or revision.
	Terminating []string
}

// String returns Text in English.
func (i Image) String() string { return i.Text().String() }

// Text describes what the image was built from.
func (i Image) Text() i18n.Text {
	return i18n.Textf("backup %s and %d log {entry|entries}: revision %d, as of %s", i.Base.ID, i.Applied, i.Revision, formatTime(i.At))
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
	img, err := l.imageDespiteDamage(ctx, m, dir)
	if err == nil && img.Applied > 0 && !m.IsEnd() && m.Deleted == "" {
		img.Terminating = l.warnOfTerminating(ctx, img)
	}
	return img, err
}

func (l *Log) buildImage(ctx context.Context, m RecoveryPoint, dir string) (Image, error) {
	switch {
	case m.Deleted != "":
		l.Delegate = nil // the search reads the images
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
	return l.replayToGoal(ctx, goal{replay.Goal{Index: end.Index, OrLater: true}, end.inRange}, dir)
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
	img, err := l.replayToGoal(ctx, goal{replay.Goal{Index: best.Last, Revision: revision}, best}, dir)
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
		img, err = l.replayToGoal(ctx, goal{replay.Goal{Index: p.Index}, p.inRange}, dir)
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

// goal is where a replay ends, and the part of the log that leads there.
type goal struct {
	replay.Goal
	inRange logRange
}

// replayToGoal replays the log on the newest backup before a goal. It falls back on older backups if that
// one is unusable.
func (l *Log) replayToGoal(ctx context.Context, g goal, dir string) (Image, error) {
	failed := l.outOfRange()
	for _, base := range g.inRange.bases {
		if g.Passed(base.Index(), base.Revision) {
			continue
		}
		switch img, err := l.replayOnto(ctx, base, g, dir); {
		case errors.Is(err, vault.ErrChunk), errors.Is(err, replay.ErrOtherHistory):
			l.remark("%v", err)
			failed = err
		case !errors.Is(err, replay.ErrTooNew):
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
	log := replay.Log{Goal: g.Goal, Reader: g.inRange.Reader}
	if l.Delegate != nil {
		if r, ok := l.Delegate(ctx, base, log); ok {
			return Image{Report: r.Report, Base: base, At: r.At, Delegated: true}, nil
		}
	}
	work := filepath.Join(dir, "replay")
	if err := errors.Join(os.RemoveAll(work), os.Mkdir(work, 0o700)); err != nil {
		return Image{}, err
	}
	fetched, err := l.vault.Fetch(ctx, base, filepath.Join(work, "backup.db"))
	if err != nil {
		return Image{}, err
	}
	defer os.Remove(fetched.Path)
	if log.Decrypter, err = l.vault.LogDecrypter(); err != nil {
		return Image{}, err
	}
	r, err := log.Onto(ctx, base.Entry().Manifest, fetched.Path, func(ctx context.Context, source cluster.MemberFiles) (datadir.Report, error) {
		return datadir.Salvage(ctx, source, filepath.Join(work, "image.db"), nil)
	})
	if err != nil {
		return Image{}, err
	}
	return Image{Report: r.Report, Base: base, At: r.At}, nil
}
