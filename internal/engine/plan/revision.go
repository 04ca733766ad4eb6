package plan

import (
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
)

// maxPlausibleRevision is beyond what a cluster can reach. A higher one comes from a damaged or forged
// record, which must not make the revision overflow.
const maxPlausibleRevision = 1 << 53

// HighestPlausible returns the highest of the revisions that a cluster can have reached, or 0.
func HighestPlausible(revisions ...int64) (highest int64) {
	for _, r := range revisions {
		if r < maxPlausibleRevision {
			highest = max(highest, r)
		}
	}
	return highest
}

// RevisionFloor returns the highest revision that clients may have seen. Unlike the diagnosis, it counts
// every history, because a client keeps its revision when the cluster is restored or rolled back.
func RevisionFloor(f cluster.Facts) int64 {
	seen := []int64{f.RecordedRevision, f.Config.Identity.Revision, f.Identity.Value.Revision}
	addIfIntact := func(db cluster.Known[cluster.DB], damage []cluster.Damage) {
		if db.OK && len(damage) == 0 && selection.SharesMember(f, db.Value.Members) {
			seen = append(seen, db.Value.Revision)
		}
	}
	for _, b := range f.Backups.Value {
		if !b.Foreign {
			seen = append(seen, b.Revision)
		}
	}
	for _, h := range f.Hosts {
		seen = append(seen, h.BuiltRevision)
		for _, m := range h.Members {
			seen = append(seen, m.Live.Value.Revision)
			addIfIntact(m.Disk.Value.DB, m.Disk.Value.Damage)
		}
		for _, c := range h.Copies {
			if !c.NeverServed {
				addIfIntact(c.Disk.Value.DB, c.Disk.Value.Damage)
			}
		}
		for _, s := range h.Snapshots {
			addIfIntact(s.DB, s.Damage)
		}
	}
	return HighestPlausible(seen...)
}

// bump returns how much to add to the source's revision. The result leaves at least half a bump above
// every known revision, for the writes that nothing has recorded. Otherwise watches from those revisions
// would stay open and silently receive nothing.
func (b rebuilder) bump() int64 {
	step, source := b.choices.Bump, b.plan.Source.Reached()
	bump := step
	if gap := b.diag.HighestRevision.Value - source; gap > step/2 {
		bump += gap
	}
	// Whole steps keep the plan the same while the floor still advances.
	if short := RevisionFloor(b.facts) + step/2 - (source + bump); short > 0 {
		bump += (short + step - 1) / step * step
	}
	return bump
}

// StartsAbove reports whether the cluster that a plan builds, if any, starts above a revision.
func (p Plan) StartsAbove(revision int64) bool {
	step, _ := p.Step(p.Expect.BuiltBy)
	build, rebuilds := step.Action.(action.BuildMember)
	// Two restores of similar data start at similar revisions, and the first has served writes since.
	const margin = DefaultBump / 4
	return !rebuilds || p.Source.Reached()+build.Bump > revision+margin
}

// MostAdvancedMember returns the member whose files have the highest revision above the given one,
// or "" if there is none.
func MostAdvancedMember(f cluster.Facts, revision int64) string {
	name := ""
	for _, h := range f.Hosts {
		for _, m := range h.Members {
			d := m.Disk.Value
			if reached := d.DB.Value.Revision + d.Log.Value.RevisionsBeyondDB; m.Disk.OK && d.DB.OK && reached > revision {
				name, revision = m.Name, reached
			}
		}
	}
	return name
}
