package backup

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/vault"
	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/vault/crypt"
	"github.com/salvor-project/salvor/internal/vault/raftlog"
	"github.com/salvor-project/salvor/internal/vault/retention"
)

// Log returns the store for a cluster's shipped log.
func (v *Vault) Log(ctx context.Context, cluster string) (*raftlog.Store, error) {
	s, err := v.Vault.Log(ctx, cluster)
	if err == nil {
		s.LockFor = min(time.Duration(v.Config.LockFor), v.Config.Log.Retention())
	}
	return s, err
}

// LogDecrypter returns a decrypter for the log's entries. It needs the private key.
func (v *Vault) LogDecrypter() (*crypt.Decrypter, error) {
	keys, err := v.Identities()
	if err != nil {
		return nil, err
	}
	return crypt.NewDecrypter(keys)
}

// Timeline returns the timeline that was being shipped when the backup was taken, or "".
func (c Candidate) Timeline() raftlog.Timeline {
	return raftlog.Timeline(c.entry.Manifest.Log.Timeline)
}

// Index returns the index of a raft entry that the backup is known to include.
func (c Candidate) Index() uint64 { return c.entry.Manifest.Log.Index }

// Bases returns the reachable backups on which a timeline can be replayed, newest first.
func Bases(all []Candidate, t raftlog.Timeline) []Candidate {
	bases := slices.DeleteFunc(slices.Clone(all), func(c Candidate) bool {
		return t == "" || c.Timeline() != t || !c.Usable()
	})
	slices.SortStableFunc(bases, func(a, b Candidate) int { return cmp.Compare(b.Index(), a.Index()) })
	return bases
}

// NewerThanLog reports whether a usable backup has newer data than the log of timeline t, whose
// last entry has the given index and time.
func (c Candidate) NewerThanLog(t raftlog.Timeline, lastIndex uint64, end time.Time) bool {
	switch {
	case !c.Usable():
		return false
	case c.Timeline() == t:
		return c.Index() > lastIndex
	case c.Timeline() != "":
		return c.Timeline() > t
	}
	// A backup outside any timeline was taken after a restore, or after shipping was turned off.
	return c.entry.Manifest.TookWrites() && c.Created.After(end) && !catalog.Misdated(c.Created, time.Now())
}

// PruneLog deletes the segments that no recovery point within vault.log.keep needs, and returns their
// number. If dry is set, it only counts them. The log after the last proven backup is kept whatever
// its age, and so is the end of a history that was left behind. Nothing is deleted while a target is down, because it may hold a backup that needs them.
func (v *Vault) PruneLog(ctx context.Context, cluster string, now time.Time, dry bool) (dropped int, err error) {
	backups, cat, err := v.Candidates(ctx, catalog.Cluster{}, now)
	if err != nil || slices.ContainsFunc(cat.Targets, func(t vault.TargetState) bool { return t.Err != nil && !t.Properties.Absent }) {
		return 0, err
	}
	store, err := v.Log(ctx, cluster)
	if err != nil {
		return 0, err
	}
	segments, down := store.ListAll(ctx)
	backups = slices.DeleteFunc(backups, func(c Candidate) bool { return c.Cluster.Name != cluster || c.Failed })
	if len(backups) == 0 || len(segments) == 0 || len(down) > 0 {
		return 0, nil
	}
	cutoff := now.Add(-v.Config.Log.Retention())
	firstNeeded := map[raftlog.Timeline]uint64{}
	for _, group := range retention.Groups(entriesNamed(cat, cluster), now) {
		ids := map[string]bool{}
		for _, e := range group {
			ids[e.Manifest.ID] = true
		}
		maps.Copy(firstNeeded, firstNeededEntries(slices.DeleteFunc(slices.Clone(backups), func(c Candidate) bool { return !ids[c.ID] }), segments, cutoff))
	}
	for _, e := range retention.LeftBehind(entriesNamed(cat, cluster), now) {
		t, index := raftlog.Timeline(e.Manifest.Log.Timeline), e.Manifest.Log.Index
		if first, ok := firstNeeded[t]; !ok || index < first {
			firstNeeded[t] = index
		}
	}
	needed := func(one raftlog.Segment) bool {
		first, ok := firstNeeded[one.Timeline]
		return ok && one.Last >= first
	}
	if dry {
		return len(segments.Where(func(one raftlog.Segment) bool { return one.Latest.Before(cutoff) && !needed(one) })), nil
	}
	for _, t := range store.Targets {
		n, failed := store.Drop(ctx, t, cutoff, needed)
		dropped, err = dropped+n, errors.Join(err, failed)
	}
	return dropped, err
}

// firstNeededEntries returns the first entry to keep of each timeline. It covers all recovery points
// after since, and the best backup, backups[0]. The backups belong to one retention group, and only
// their timelines are considered.
func firstNeededEntries(backups []Candidate, segments raftlog.Segments, since time.Time) map[raftlog.Timeline]uint64 {
	from := map[raftlog.Timeline]uint64{}
	if len(backups) == 0 {
		return from
	}
	timelines := slices.DeleteFunc(segments.Timelines(), func(t raftlog.Timeline) bool {
		return !slices.ContainsFunc(backups, func(c Candidate) bool { return c.Timeline() == t })
	})
	for i, t := range timelines {
		if i > 0 && segments.Of(t).Furthest().Latest.Before(since) { // an earlier timeline that ended too long ago
			continue
		}
		for _, base := range Bases(backups, t) {
			from[t] = base.Index()
			if base.Created.Before(since) {
				break // every later recovery point can be replayed on this backup
			}
		}
	}
	best := backups[0]
	if first, ok := from[best.Timeline()]; !ok || best.Index() < first {
		from[best.Timeline()] = best.Index()
	}
	return from
}
