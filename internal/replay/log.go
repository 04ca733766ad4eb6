// Package replay makes a cluster's data as it was at a moment: the newest backup before
// it, with the shipped log replayed on it up to there. It only reads the vault.
package replay

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/vault/raftlog"
	"github.com/salvor-project/salvor/internal/vault/target"
)

// ErrOutOfReach says that the vault does not hold a moment.
var ErrOutOfReach = errors.New("the vault does not reach that moment")

// Log is what a vault holds of one cluster: its backups, and the log between them.
type Log struct {
	// Remark gets what people should know of a result; it may be nil.
	Remark func(format string, args ...any)
	// Down names the targets that gave no list: they may hold more.
	Down []string

	vault    *backup.Vault
	store    *raftlog.Store
	backups  []backup.Candidate
	segments raftlog.Segments
	others   map[raftlog.Timeline]bool // of backups that were left out
}

// Open lists what a vault holds of the cluster with a name; without a name, of the only one.
func Open(ctx context.Context, v *backup.Vault, cluster string) (*Log, error) {
	all, _, cat, err := v.Candidates(ctx, catalog.Cluster{}, time.Now())
	if err != nil {
		return nil, err
	}
	down, err := backup.Down(cat)
	if err != nil {
		return nil, err
	}
	names := map[string]bool{}
	for _, c := range all {
		names[c.Cluster.Name] = true
	}
	list := strings.Join(slices.Sorted(maps.Keys(names)), ", ")
	switch {
	case len(names) == 0:
		return nil, fmt.Errorf("%w: it holds no backup; `salvor vault ls` says what is wrong", ErrOutOfReach)
	case cluster == "" && len(names) == 1:
		cluster = list
	case !names[cluster]:
		return nil, fmt.Errorf("the vault holds backups of %s: name one of them as cluster in salvor.yaml", list)
	}
	return Of(ctx, v, cluster, all, down)
}

// Of is Open for who has listed the backups already; targets that were down are not asked again.
func Of(ctx context.Context, v *backup.Vault, cluster string, backups []backup.Candidate, down []string) (l *Log, err error) {
	l = &Log{others: map[raftlog.Timeline]bool{}, Down: down, vault: v, backups: slices.DeleteFunc(slices.Clone(backups), func(c backup.Candidate) bool { return c.Cluster.Name != cluster })}
	if !slices.ContainsFunc(l.backups, func(c backup.Candidate) bool { return c.Timeline() != "" }) {
		return l, nil
	}
	if l.store, err = v.Log(ctx, cluster); err != nil {
		return nil, err
	}
	l.store.Targets = slices.DeleteFunc(l.store.Targets, func(t target.Target) bool { return slices.Contains(down, t.Name()) })
	var silent map[string]error
	l.segments, silent = l.store.ListAll(ctx)
	l.Down = slices.Concat(down, slices.Sorted(maps.Keys(silent)))
	return l, nil
}

// Only leaves out the backups that do not fit, and with them the log that goes on from them.
func (l *Log) Only(fits func(backup.Candidate) bool) {
	l.backups = slices.DeleteFunc(l.backups, func(c backup.Candidate) bool {
		l.others[c.Timeline()] = !fits(c)
		return !fits(c)
	})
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
		return fmt.Errorf("%w: it holds no log that goes on from a backup; `salvor agent` ships one where vault.log.every is set", ErrOutOfReach)
	}
	return fmt.Errorf("%w: its log covers %s; `salvor timeline` shows what happened when", ErrOutOfReach, strings.Join(times, ", "))
}

func stamp(t time.Time) string { return t.UTC().Format(time.RFC3339) }
