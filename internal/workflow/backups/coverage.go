package backups

import (
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/backup/pitr"
	"github.com/salvor-project/salvor/internal/base/cluster"
)

// Period is a range of time, including both ends.
type Period struct{ From, To time.Time }

// Has reports whether t is in the period.
func (p Period) Has(t time.Time) bool { return !t.Before(p.From) && !t.After(p.To) }

// Length returns the duration of the period.
func (p Period) Length() time.Duration { return p.To.Sub(p.From) }

// Point selects a recovery point. The zero value means none.
type Point struct {
	At time.Time
	// Backup, if set, is the ID of the backup that was taken at that time.
	Backup string
	// Deleted, if set, selects the point just before the deletion of this object at that time. It has
	// the form RESOURCE[/NAMESPACE]/NAME.
	Deleted string
}

// Source returns the point's name on a command line. For a deletion, it names the object's last one.
func (p Point) Source() cluster.Source {
	switch newest := cluster.VaultSource(cluster.NewestBackup); {
	case p.Backup != "":
		return cluster.VaultSource(p.Backup)
	case p.Deleted != "":
		return newest.At("delete/" + p.Deleted)
	default:
		return newest.At(p.At.UTC().Format(time.RFC3339Nano))
	}
}

// mergeReaches sorts reaches by time and joins those that overlap, as they do after a rollback.
func mergeReaches(reaches []pitr.Reach) (all []Period) {
	slices.SortFunc(reaches, func(a, b pitr.Reach) int { return a.From.Compare(b.From) })
	for _, r := range reaches {
		if len(all) == 0 || r.From.After(all[len(all)-1].To) {
			all = append(all, Period{r.From, r.From}) // the log of an idle cluster ends before its backup
		}
		if last := &all[len(all)-1]; r.To.After(last.To) {
			last.To = r.To
		}
	}
	return all
}

// Gaps returns the periods since the start of the log that it does not cover, oldest first.
func (p Points) Gaps() (gaps []Period) {
	for i, c := range p.Covered {
		if i+1 < len(p.Covered) {
			gaps = append(gaps, Period{c.To, p.Covered[i+1].From})
		} else if p.LogBehind() {
			gaps = append(gaps, Period{c.To, p.ListedAt})
		}
	}
	return gaps
}

// Covers reports whether the shipped log covers t.
func (p Points) Covers(t time.Time) bool {
	return slices.ContainsFunc(p.Covered, func(c Period) bool { return c.Has(t) })
}

// Nearest returns the recovery points on either side of a time that the log does not cover.
func (p Points) Nearest(t time.Time) (before, after Point) {
	consider := func(one Point) {
		if one.At.After(t) {
			if after.At.IsZero() || one.At.Before(after.At) {
				after = one
			}
		} else if one.At.After(before.At) {
			before = one
		}
	}
	for _, b := range p.Backups { // each covered period starts with one
		if b.Usable() && !b.Origin().Excluded() {
			consider(Point{At: b.Created, Backup: b.ID})
		}
	}
	for _, c := range p.Covered {
		consider(Point{At: c.To})
	}
	return before, after
}

// clockLead is how far after the listing a point may be dated and still count as the newest.
const clockLead = time.Hour

// Newest returns the newest recovery point.
func (p Points) Newest() Point {
	newest, _ := p.Nearest(p.ListedAt.Add(clockLead))
	return newest
}
