package retention

import (
	"cmp"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/vault/catalog"
)

// Thinning says which copies a target can give up when it is short of space.
type Thinning struct {
	// Anchors are the backups from which a recovery with only this target would start. For each of the
	// Groups, that is its last proven copy there, or else its newest.
	Anchors []catalog.Entry
	// Spare are the copies that may be deleted, the least useful first.
	Spare []catalog.Entry
}

// Thin ranks the copies on a target. It never offers an anchor, the newest copy, or a backup that is
// held, locked, the last proven one, or the only one with some data. The copies that the policy
// would drop come first. The others are thinned so that the gaps between them grow with their age.
func Thin(all []catalog.Entry, target string, p Policy, now time.Time) (t Thinning) {
	reasons := map[string][]catalog.Note{}
	for _, v := range Keep(all, p, now).Keep {
		reasons[v.Backup] = v.Reasons
	}
	var useless, ranked []catalog.Entry
	for _, group := range Groups(newestFirst(all), now) {
		intact := withCopy(group, target, catalog.Complete)
		if len(intact) == 0 {
			continue
		}
		anchor, _, proven := lastProven(intact, p.ProofLevel)
		if !proven {
			anchor = intact[0]
		}
		t.Anchors = append(t.Anchors, anchor)
		spare := func(e catalog.Entry) bool {
			m := e.Manifest
			// The cluster was set back, so no later backup has these writes.
			hasLostWrites := m.Created.Before(anchor.Manifest.Created) && m.Revision > anchor.Manifest.Revision && sameHistory(m, anchor.Manifest)
			return m.ID != anchor.Manifest.ID && m.ID != intact[0].Manifest.ID && !hasLostWrites && !slices.ContainsFunc(reasons[m.ID], outranksSpace)
		}
		var kept []catalog.Entry
		for _, e := range slices.Backward(intact) {
			if spare(e) && len(reasons[e.Manifest.ID]) == 0 {
				useless = append(useless, e)
			} else {
				kept = append(kept, e)
			}
		}
		ranked = append(ranked, thinEvenly(kept, spare)...)
	}
	t.Spare = append(useless, ranked...)
	return t
}

// outranksSpace reports whether a reason to keep a backup holds even on a full target.
func outranksSpace(reason catalog.Note) bool {
	return slices.Contains([]Code{KeepHeld, KeepLocked, KeepLastProven, KeepLastWith, KeepLeftBehind, KeepRecord}, Code(reason.Code))
}

func withCopy(all []catalog.Entry, target string, state catalog.CopyState) []catalog.Entry {
	return slices.DeleteFunc(slices.Clone(all), func(e catalog.Entry) bool {
		return !slices.ContainsFunc(e.Copies, func(c catalog.Copy) bool { return c.Target == target && c.State == state })
	})
}

// thinEvenly orders the spare ones among backups, which are sorted oldest first. Each step takes the
// one that leaves the shortest gap in proportion to its age, so the oldest goes last.
func thinEvenly(backups []catalog.Entry, spare func(catalog.Entry) bool) (order []catalog.Entry) {
	type slot struct {
		index int
		age   float64
		spare bool
	}
	var left []slot
	for i, e := range backups {
		left = append(left, slot{i, backups[len(backups)-1].Manifest.Created.Sub(e.Manifest.Created).Seconds(), spare(e)})
	}
	gap := func(i int) float64 { return (left[i-1].age - left[i+1].age) / cmp.Or(left[i-1].age, 1) }
	for {
		best := 0
		for i := 1; i < len(left)-1; i++ {
			if isBetter := best == 0 || gap(i) < gap(best); isBetter && left[i].spare {
				best = i
			}
		}
		if !left[best].spare {
			return order
		}
		order = append(order, backups[left[best].index])
		left = slices.Delete(left, best, best+1)
	}
}
