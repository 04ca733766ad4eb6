package choice

import "github.com/salvor-project/salvor/internal/base/cluster"

// Relation is what the evidence shows about whether one copy, the outer, has the writes of another, the inner.
type Relation int

// The relations, from the weakest evidence of containment to the strongest.
const (
	// Forked means that they have different histories, or are from different clusters.
	Forked Relation = iota
	// Lacking means that the inner has objects or revisions that the outer lacks.
	Lacking
	// Unknown means that there is no evidence.
	Unknown
	// Presumed means that all that is known fits one history. That is enough to choose, but not to promise.
	Presumed
	// ByPosition means that the outer's WAL has an entry with the index and the term of the inner's last.
	ByPosition
	// Contained means that checksums or objects show the inner's writes in the outer, or that they do not count.
	Contained
)

// Covered reports whether the outer can be chosen instead of the inner.
func (r Relation) Covered() bool { return r >= Presumed }

// Proven reports whether the outer is known to have the inner's writes.
func (r Relation) Proven() bool { return r >= ByPosition }

// RelateObjects returns what a comparison of their objects shows about two copies. mayFollow says whether
// all else fits one history.
func RelateObjects(compared cluster.Comparisons, inner, outer string, mayFollow bool) Relation {
	own, found := compared.Between(inner, outer)
	earlier, _ := compared.Measured(inner)
	later, _ := compared.Measured(outer)
	areLinked := own.SharedRevision > 0 || earlier.Objects == 0 || own.Total() == 0 && mayFollow
	agree := areLinked && earlier.Revision <= later.Revision
	switch {
	case own.Forked:
		return Forked
	case !found:
		return Unknown
	case !agree:
		return Lacking
	case own.Total() == 0:
		return Contained
	case mayFollow && compared.Lead(outer, inner) >= 0:
		// Users may have deleted what only the inner has. A fork looks the same, so the outer must not have less.
		return Presumed
	}
	return Lacking
}

// IsOtherCluster reports whether two copies are known to be from different Kubernetes clusters.
func (c Copy) IsOtherCluster(o Copy) bool {
	return c.Cluster != "" && o.Cluster != "" && c.Cluster != o.Cluster
}

// MayFollow reports whether the identity, time, revision and position of c fit a continuation of earlier.
func (c Copy) MayFollow(earlier Copy) bool {
	return !c.IsOtherCluster(earlier) && !ClearlyAfter(earlier.Written, c.Written) && c.Revision >= earlier.Revision && c.FitsAfter(earlier)
}

// FitsAfter reports whether the entries between two copies can explain their revisions. An entry adds one
// revision at most, and a restore keeps the revision but counts entries from the start.
func (c Copy) FitsAfter(earlier Copy) bool {
	if earlier.Index == 0 || c.Index == 0 {
		return true
	}
	termsFit := c.Term == 0 || earlier.Term <= c.Term
	gain := c.Revision - earlier.Revision
	revisionsFit := !c.Exact || !earlier.Exact || 0 <= gain && uint64(gain) <= c.Index-earlier.Index
	return termsFit && earlier.Index <= c.Index && revisionsFit
}

// Supersedes reports whether a restore with a revision bump has ended the history of earlier, and begun that of c.
func (c Copy) Supersedes(earlier Copy) bool {
	return cluster.OneBumpBehind(c.Revision, earlier.Revision) && !c.IsOtherCluster(earlier) && !ClearlyAfter(earlier.Written, c.Written)
}
