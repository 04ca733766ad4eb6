// Package pitr implements point-in-time recovery. It rebuilds a cluster's data at a recovery point by
// replaying the shipped log on the newest backup before that point. It never writes to the vault.
package pitr

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/vault/raftlog"
	"github.com/salvor-project/salvor/internal/vault/replay"
	"github.com/salvor-project/salvor/internal/vault/retention"
)

// ErrOutOfRange reports that the vault does not cover a recovery point.
var ErrOutOfRange = i18n.Errorf("the vault does not cover that point in time")

// Log holds the backups of one cluster, and the shipped log between them.
type Log struct {
	// AllowObjects lets Image choose a backup that was taken through the API. The result then has no file.
	AllowObjects bool
	// Remark receives warnings about a result. It may be nil.
	Remark func(format string, args ...any)
	// Delegate is tried before each replay. It may be nil.
	Delegate Delegate
	// Down names the targets that could not be listed. They may hold more of the log.
	Down []string

	vault             *backup.Vault
	store             *raftlog.Store
	listed            []backup.Candidate // all backups under the cluster's name
	backups           []backup.Candidate // those that are eligible
	backupNamed       bool               // OnlyBackup has chosen the backup
	segments          raftlog.Segments
	excludedTimelines map[raftlog.Timeline]bool // timelines of the excluded backups
}

// Delegate has another machine fetch a backup and replay a log on it. It reports whether that has worked.
type Delegate func(context.Context, backup.Candidate, replay.Log) (replay.Result, bool)

// Open lists the backups and the log of the named cluster. The name may be empty if the vault has
// only one cluster.
func Open(ctx context.Context, v *backup.Vault, cluster string) (*Log, error) {
	cat, err := v.List(ctx)
	if err != nil {
		return nil, err
	}
	if _, err := backup.DownTargets(cat); err != nil {
		return nil, err
	}
	names := map[string]bool{}
	for _, e := range cat.Entries {
		names[e.Manifest.Cluster.Name] = true
	}
	list := strings.Join(slices.Sorted(maps.Keys(names)), ", ")
	switch {
	case len(names) == 0:
		return nil, i18n.Errorf("%w: it has no backups; `salvor vault ls` shows any problems", ErrOutOfRange)
	case cluster == "" && len(names) == 1:
		cluster = list
	case !names[cluster]:
		return nil, i18n.Errorf("the vault holds backups of %s: set cluster in salvor.yaml to one of these names", list)
	}
	listing, err := v.ListLog(ctx, cat, cluster)
	if err != nil {
		return nil, err
	}
	return Of(v, listing), nil
}

// Of is Open for a caller that already has the listing. The backups and timelines of
// rehearsals and of second clusters are left out until one is named with OnlyBackup.
func Of(v *backup.Vault, listing backup.Listing) *Log {
	l := &Log{excludedTimelines: map[raftlog.Timeline]bool{}, Down: listing.Down, vault: v, store: listing.Store, segments: listing.Segments}
	l.listed = listing.Candidates(v.Home)
	l.backups = slices.Clone(l.listed)
	l.Only(func(c backup.Candidate) bool { return c.Origin() != retention.Foreign })
	return l
}

// Only excludes the backups for which fits returns false, and the timelines that start from them.
func (l *Log) Only(fits func(backup.Candidate) bool) {
	l.backups = slices.DeleteFunc(l.backups, func(c backup.Candidate) bool {
		l.excludedTimelines[c.Timeline()] = !fits(c)
		return !fits(c)
	})
}

// OnlyBackup excludes all backups except the one with an ID, which may be of another cluster with
// the same name.
func (l *Log) OnlyBackup(id string) {
	l.backups, l.backupNamed = slices.Clone(l.listed), true
	l.Only(func(c backup.Candidate) bool { return c.ID == id })
}

func (l *Log) remark(format string, args ...any) {
	if l.Remark != nil {
		l.Remark(format, args...)
	}
}

// logRange is a gapless part of a timeline, starting at its oldest backup. Every point in it can be
// recovered.
type logRange struct {
	*raftlog.Reader
	raftlog.Span
	bases []backup.Candidate // the newest first
}

// ranges returns all recoverable ranges, newest first.
func (l *Log) ranges() (all []logRange) {
	for _, t := range l.segments.Timelines() {
		r := l.store.Reader(l.segments, t)
		for _, span := range slices.Backward(r.Segments.Spans()) {
			bases := slices.DeleteFunc(backup.Bases(l.backups, t), func(c backup.Candidate) bool { return !span.Has(c.Index()) })
			if len(bases) > 0 {
				all = append(all, logRange{r, raftlog.Span{First: bases[len(bases)-1].Index(), Last: span.Last}, bases})
			}
		}
	}
	return all
}

func (s logRange) segments() raftlog.Segments {
	return s.Segments.Where(func(one raftlog.Segment) bool { return s.Has(one.Last) })
}

// End is the newest recovery point.
type End struct {
	raftlog.Mark
	Term uint64
	Base backup.Candidate
	// Superseded is true if a newer timeline has begun that has no backup yet.
	Superseded bool

	inRange logRange
}

// End returns the newest recovery point. It needs no private key. It skips damaged segments at the
// end of the log, with a single warning. The error is ErrOutOfRange if no log continues from any
// backup, and raftlog.ErrBad if only damaged segments do.
func (l *Log) End(ctx context.Context) (End, error) {
	// Recovery points from a restore that was rolled back can be selected, but are never the default.
	l.Only(func(c backup.Candidate) bool { return l.backupNamed || !c.Origin().Excluded() })
	var firstBad error
	for {
		all := l.ranges()
		if len(all) == 0 {
			return End{}, cmp.Or(firstBad, l.outOfRange())
		}
		s := all[0]
		headers, err := s.Headers(ctx, s.Last)
		if l.skipDamage(err) {
			// Dropping a merged segment can open a gap, so the ranges are computed again.
			firstBad = cmp.Or(firstBad, err)
			continue
		}
		if err != nil {
			return End{}, err
		}
		if firstBad != nil {
			l.remark("skipped damaged segments at the end of the log, which now ends at %s: %v", formatTime(headers[0].End().At), firstBad)
		}
		own := l.segments.Where(func(one raftlog.Segment) bool {
			return one.Timeline == s.Timeline || !l.excludedTimelines[one.Timeline]
		})
		h, newest := headers[0], own[len(own)-1]
		if newest.Timeline != s.Timeline || newest.Last > s.Last {
			l.remark("the log continues until %s, but that part follows a gap or a restore, and there is no backup to replay it on", formatTime(newest.Latest))
		}
		return End{Mark: h.End(), Term: h.Term, Base: s.bases[0], Superseded: newest.Timeline != s.Timeline, inRange: s}, nil
	}
}

// NewerBackup returns the newest backup that has newer data than the end of the log, if there is one.
func (l *Log) NewerBackup(end End) (newest backup.Candidate, ok bool) {
	for _, c := range l.backups {
		ofCluster := c.Cluster.KubeSystemUID == end.Base.Cluster.KubeSystemUID
		beyond := c.NewerThanLog(end.Base.Timeline(), end.Index, end.At) || savedAfterFailure(c, end)
		if ofCluster && beyond && (!ok || c.Created.After(newest.Created)) {
			newest, ok = c, true
		}
	}
	return newest, ok
}

// savedAfterFailure reports whether a backup of a cluster that no longer took writes, such as one
// that was salvaged from the members' disks, has writes that were never shipped.
func savedAfterFailure(c backup.Candidate, end End) bool {
	usable := c.Usable() && !catalog.Misdated(c.Created, time.Now())
	ofFailedCluster := c.Cluster.ID == end.Base.Cluster.ID && c.Timeline() == "" && !c.Entry().Manifest.TookWrites()
	later := c.Created.After(end.At) && c.Revision > max(end.Revision, end.Base.Revision)
	return usable && ofFailedCluster && later
}

// Reach is a period in which every point in time can be recovered.
type Reach struct {
	Timeline raftlog.Timeline `json:"timeline"`
	From     time.Time        `json:"from"`
	To       time.Time        `json:"to"`
}

// Reaches returns all recoverable periods, oldest first.
func (l *Log) Reaches() (all []Reach) {
	for _, s := range slices.Backward(l.ranges()) {
		all = append(all, Reach{s.Timeline, s.bases[len(s.bases)-1].Created, s.segments().Furthest().Latest})
	}
	return all
}

func (l *Log) outOfRange() error {
	var times []i18n.Text
	for _, r := range l.Reaches() {
		times = append(times, i18n.Textf("%s to %s", formatTime(r.From), formatTime(r.To)))
	}
	if len(times) == 0 {
		return i18n.Errorf("%w: no shipped log continues from any backup; `salvor setup agent` ships the WAL if vault.log.every is set", ErrOutOfRange)
	}
	return i18n.Errorf("%w: its log covers %s; `salvor backup timeline` shows what happened when", ErrOutOfRange, i18n.Join(times, ", "))
}

func formatTime(t time.Time) string { return t.UTC().Format(time.RFC3339) }
