// Package pitr makes a cluster's data as it was at a moment: the newest backup before
// it, with the shipped log replayed on it up to there. It only reads the vault.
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
	"github.com/salvor-project/salvor/internal/vault/policy"
	"github.com/salvor-project/salvor/internal/vault/raftlog"
)

// ErrOutOfReach says that the vault does not hold a moment.
var ErrOutOfReach = i18n.Errorf("the vault does not reach that moment")

// Log is what a vault holds of one cluster: its backups, and the log between them.
type Log struct {
	// Remark gets what people should know of a result; it may be nil.
	Remark func(format string, args ...any)
	// Down names the targets that gave no list: they may hold more.
	Down []string

	vault    *backup.Vault
	store    *raftlog.Store
	listed   []backup.Candidate // all under the name
	backups  []backup.Candidate // those that count
	named    bool               // From has chosen the backup
	segments raftlog.Segments
	others   map[raftlog.Timeline]bool // of backups that were left out
}

// Open lists what a vault holds of the cluster with a name; without a name, of the only one.
func Open(ctx context.Context, v *backup.Vault, cluster string) (*Log, error) {
	cat, err := v.List(ctx)
	if err != nil {
		return nil, err
	}
	if _, err := backup.Down(cat); err != nil {
		return nil, err
	}
	names := map[string]bool{}
	for _, e := range cat.Entries {
		names[e.Manifest.Cluster.Name] = true
	}
	list := strings.Join(slices.Sorted(maps.Keys(names)), ", ")
	switch {
	case len(names) == 0:
		return nil, i18n.Errorf("%w: it holds no backup; `salvor vault ls` says what is wrong", ErrOutOfReach)
	case cluster == "" && len(names) == 1:
		cluster = list
	case !names[cluster]:
		return nil, i18n.Errorf("the vault holds backups of %s: name one of them as cluster in salvor.yaml", list)
	}
	listing, err := v.WithLog(ctx, cat, cluster)
	if err != nil {
		return nil, err
	}
	return Of(v, listing), nil
}

// Of is Open for a caller that already has the listing. The backups and timelines of
// rehearsals and of second clusters are left out until one is named with From.
func Of(v *backup.Vault, listing backup.Listing) *Log {
	l := &Log{others: map[raftlog.Timeline]bool{}, Down: listing.Down, vault: v, store: listing.Store, segments: listing.Segments}
	l.listed = listing.Candidates(v.Home)
	l.backups = slices.Clone(l.listed)
	l.Only(func(c backup.Candidate) bool { return c.Origin() != policy.Foreign })
	return l
}

// Only leaves out the backups that do not fit, and with them the log that goes on from them.
func (l *Log) Only(fits func(backup.Candidate) bool) {
	l.backups = slices.DeleteFunc(l.backups, func(c backup.Candidate) bool {
		l.others[c.Timeline()] = !fits(c)
		return !fits(c)
	})
}

// From leaves out all backups but the one with an ID, whichever cluster of this name it is of.
func (l *Log) From(id string) {
	l.backups, l.named = slices.Clone(l.listed), true
	l.Only(func(c backup.Candidate) bool { return c.ID == id })
}

func (l *Log) remark(format string, args ...any) {
	if l.Remark != nil {
		l.Remark(format, args...)
	}
}

// stretch is a part of a timeline without a gap, from its oldest backup on: every moment
// in it can be had.
type stretch struct {
	*raftlog.Reader
	raftlog.Span
	bases []backup.Candidate // the newest first
}

// stretches lists them all, the newest first.
func (l *Log) stretches() (all []stretch) {
	for _, t := range l.segments.Timelines() {
		r := l.store.Reader(l.segments, t)
		for _, span := range slices.Backward(r.Segments.Spans()) {
			bases := slices.DeleteFunc(backup.Bases(l.backups, t), func(c backup.Candidate) bool { return !span.Has(c.Index()) })
			if len(bases) > 0 {
				all = append(all, stretch{r, raftlog.Span{First: bases[len(bases)-1].Index(), Last: span.Last}, bases})
			}
		}
	}
	return all
}

func (s stretch) segments() raftlog.Segments {
	return s.Segments.Where(func(one raftlog.Segment) bool { return s.Has(one.Last) })
}

// End is the newest moment that backups and log lead to.
type End struct {
	raftlog.Mark
	Term uint64
	Base backup.Candidate
	// Superseded tells that a newer timeline has begun, which has no backup yet.
	Superseded bool

	in stretch
}

// End finds the newest moment, which needs no private key. It skips bad segments at the
// end of the log and reports them in one remark. The error is ErrOutOfReach if no log
// continues from any backup, and raftlog.ErrBad if only bad segments do.
func (l *Log) End(ctx context.Context) (End, error) {
	// The moments of a restore that was rolled back can be named, but none is the newest.
	l.Only(func(c backup.Candidate) bool { return l.named || !c.Origin().Excluded() })
	var firstBad error
	for {
		all := l.stretches()
		if len(all) == 0 {
			return End{}, cmp.Or(firstBad, l.outOfReach())
		}
		s := all[0]
		headers, err := s.Headers(ctx, s.Last)
		if l.skipDamage(err) {
			// Dropping a merged segment can open a gap, so the stretches are computed again.
			firstBad = cmp.Or(firstBad, err)
			continue
		}
		if err != nil {
			return End{}, err
		}
		if firstBad != nil {
			l.remark("skipped damaged segments at the end of the log, which now ends at %s: %v", stamp(headers[0].End().At), firstBad)
		}
		own := l.segments.Where(func(one raftlog.Segment) bool { return one.Timeline == s.Timeline || !l.others[one.Timeline] })
		h, newest := headers[0], own[len(own)-1]
		if newest.Timeline != s.Timeline || newest.Last > s.Last {
			l.remark("the log goes on until %s, but after a gap or a restore, and no backup leads there", stamp(newest.Latest))
		}
		return End{h.End(), h.Term, s.bases[0], newest.Timeline != s.Timeline, s}, nil
	}
}

// Beyond returns the newest backup that has newer data than the end of the log, if there is one.
func (l *Log) Beyond(end End) (newest backup.Candidate, ok bool) {
	for _, c := range l.backups {
		ofCluster := c.Cluster.KubeSystemUID == end.Base.Cluster.KubeSystemUID
		beyond := c.Beyond(end.Base.Timeline(), end.Index, end.At) || savedAfterFailure(c, end)
		if ofCluster && beyond && (!ok || c.Created.After(newest.Created)) {
			newest, ok = c, true
		}
	}
	return newest, ok
}

// savedAfterFailure reports whether a backup of a cluster that no longer took writes, such as one
// that was salvaged from the members' disks, has writes that were never shipped.
func savedAfterFailure(c backup.Candidate, end End) bool {
	usable := !c.Failed && len(c.Here) > 0 && !catalog.Misdated(c.Created, time.Now())
	ofFailedCluster := c.Cluster.ID == end.Base.Cluster.ID && c.Timeline() == "" && !c.Entry().Manifest.TookWrites()
	later := c.Created.After(end.At) && c.Revision > max(end.Revision, end.Base.Revision)
	return usable && ofFailedCluster && later
}

// Reach is a time of which every moment can be had.
type Reach struct {
	Timeline raftlog.Timeline `json:"timeline"`
	From     time.Time        `json:"from"`
	To       time.Time        `json:"to"`
}

// Reaches lists them, the oldest first.
func (l *Log) Reaches() (all []Reach) {
	for _, s := range slices.Backward(l.stretches()) {
		all = append(all, Reach{s.Timeline, s.bases[len(s.bases)-1].Created, s.segments().Furthest().Latest})
	}
	return all
}

func (l *Log) outOfReach() error {
	var times []string
	for _, r := range l.Reaches() {
		times = append(times, stamp(r.From)+" to "+stamp(r.To))
	}
	if len(times) == 0 {
		return i18n.Errorf("%w: it holds no log that goes on from a backup; `salvor agent` ships one where vault.log.every is set", ErrOutOfReach)
	}
	return i18n.Errorf("%w: its log covers %s; `salvor timeline` shows what happened when", ErrOutOfReach, strings.Join(times, ", "))
}

func stamp(t time.Time) string { return t.UTC().Format(time.RFC3339) }
