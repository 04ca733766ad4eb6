package selection

import (
	"cmp"
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/history"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// Revisions cannot rank two histories, because Kubernetes renews Leases in both. The objects of
// conflicting copies are therefore compared.

// maxComparedFiles limits how many snapshots and copied data dirs are compared with the members.
const maxComparedFiles = 4

// ToCompare returns the members and files whose objects decide a conflict, or nil if there is none.
func ToCompare(v view.Cluster, candidates []Candidate, conflicts Conflicts) (ids []string) {
	_, forcedOut := history.ForcedAlone(v)
	identityInferred := v.Facts.ExpectedIdentity().Member != ""
	secondCluster := slices.ContainsFunc(v.Members, func(m view.Member) bool { return v.IsForeign(m) && !m.Replaced })
	mayHaveForked := len(forcedOut) > 0 || secondCluster || identityInferred || holdsTwoClusters(v) || dbReplacesSurvivor(candidates)
	if !Conflicting(v, conflicts) && !mayHaveForked {
		return nil
	}
	for _, m := range v.Members {
		if isComparable(m) {
			ids = append(ids, m.SourceID())
		}
	}
	_, stored := contenders(v, candidates, conflicts)
	_, bumpedByHand := history.LostByBump(v)
	own, limit := history.OwnRevision(v), len(ids)+maxComparedFiles
	for _, c := range stored {
		givenUp := cluster.OneBumpBehind(own, c.Revision.Value) && !bumpedByHand
		if c.Kind != FromVault && !givenUp && len(ids) < limit {
			ids = append(ids, c.ID)
		}
	}
	if len(ids) < 2 {
		return nil
	}
	return ids
}

// dbReplacesSurvivor reports whether a db without a WAL is chosen over a usable survivor. A fork can reuse
// a term, so only the objects can show that the db does not continue the survivor's history.
func dbReplacesSurvivor(candidates []Candidate) bool {
	chosen, _ := Chosen(candidates)
	return chosen.Kind == FromPages && slices.ContainsFunc(candidates, func(c Candidate) bool { return c.Kind == FromSurvivor && c.eligible() })
}

// holdsTwoClusters reports whether the members of the lineage have different kube-system UIDs.
func holdsTwoClusters(v view.Cluster) bool {
	uids := map[string]bool{}
	for _, m := range v.Members {
		if uid, _ := view.DataUID(m); uid != "" && !v.IsForeign(m) {
			uids[uid] = true
		}
	}
	return len(uids) > 1
}

// isComparable reports whether a member's objects can be read without another member's files.
func isComparable(m view.Member) bool {
	hasFiles := m.UsableDB() || walHasAllWrites(m)
	readable := hasFiles && !m.HasMismatchedWAL() && !m.DirGone()
	return readable || m.Facts.Live.OK
}

// comparedAs returns the source that stands for a candidate in a comparison. A quorum has the objects of
// its most advanced member, and a WAL that cannot be read alone has at least those of its base.
func comparedAs(v view.Cluster, c Candidate) string {
	switch {
	case c.Stored():
		return c.ID
	case isComparable(v.Member(c.Member)):
		return v.Member(c.Member).SourceID()
	case c.Base != nil:
		return view.SnapshotID(c.Base.Host, c.Base.Path)
	}
	return v.Member(c.DB).SourceID()
}

// mostUserChanges returns the source in which users have changed the most. Revisions decide among
// equals. A source whose objects were not compared wins only if it has the highest revision of all.
func mostUserChanges(v view.Cluster, candidates []Candidate, conflicts Conflicts) (best Candidate, found bool) {
	members, stored := contenders(v, candidates, conflicts)
	hasNoMore := func(c Candidate) bool { return v.Facts.Compared.Lead(comparedAs(v, c), comparedAs(v, best)) <= 0 }
	for len(members)+len(stored) > 0 {
		best, found = mostRevisions(v, members, stored)
		members, stored = slices.DeleteFunc(members, hasNoMore), slices.DeleteFunc(stored, hasNoMore)
	}
	return best, found
}

// LeadsInUserChanges reports whether c has more users' changes than some source, and no source has more.
func LeadsInUserChanges(v view.Cluster, c Candidate) bool {
	var least, most int64
	for _, p := range v.Facts.Compared.Pairs {
		lead := v.Facts.Compared.Lead(comparedAs(v, c), p.Other)
		least, most = min(least, lead), max(most, lead)
	}
	return least == 0 && most > 0
}

// OtherHistory is a source with changes by users that a recovery from another source loses.
type OtherHistory struct {
	cluster.UserChanges
	// Undelete is the command that restores its new objects after the recovery. Only a plan has it.
	Undelete string `json:"undelete,omitempty"`
}

// otherHistories returns the sources with changes that kept lacks. It leaves out those whose changes
// a listed source has too, such as the second member of one history.
func otherHistories(compared cluster.Comparisons, kept string) (out []OtherHistory) {
	lacking := slices.DeleteFunc(slices.Clone(compared.Pairs), func(p cluster.UserChanges) bool { return p.Other != kept || p.Total() == 0 })
	slices.SortStableFunc(lacking, func(a, b cluster.UserChanges) int { return cmp.Compare(b.Total(), a.Total()) })
	for _, p := range lacking {
		covered := slices.ContainsFunc(out, func(listed OtherHistory) bool {
			extra, _ := compared.Between(p.Source, listed.Source)
			return extra.Total() == 0
		})
		if !covered {
			out = append(out, OtherHistory{UserChanges: p})
		}
	}
	return out
}
