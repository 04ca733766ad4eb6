package selection

import (
	"cmp"
	"slices"

	"github.com/salvor-project/salvor/internal/base/choice"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/history"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// What the logs leave open, the objects settle. The hosts replay each WAL, and report the exact revision
// and a hash of each object.

// maxComparedFiles limits how many snapshots and copied data dirs are compared with the members.
const maxComparedFiles = 4

// ToCompare returns the members and files whose objects must be read, or nil if the logs settle everything.
func ToCompare(v view.Cluster, conflicts Conflicts) (ids []string) {
	s := newSources(v, conflicts)
	d, mayHaveForked := s.decide(), s.conflicting || membersMayHaveForked(v)
	for _, m := range v.Members {
		if mayHaveForked && isComparable(m) {
			ids = append(ids, m.SourceID())
		}
	}
	if d.best == nil {
		return ids
	}
	open, files := slices.Concat([]*source{d.best}, d.rivals), 0
	for _, x := range s.all {
		isFile := x.Stored() && x.Integrity != Unusable && !s.wasGivenUp(x, d.best)
		mayShowFork := mayHaveForked && isFile
		mayChangeResult := x.competes && s.isWorthReading(x, d.best)
		if mayShowFork || mayChangeResult {
			open = append(open, x)
		}
	}
	for _, x := range open {
		id := x.contents
		exceedsLimit := x.Stored() && files == maxComparedFiles
		if id == "" || slices.Contains(ids, id) || exceedsLimit {
			continue
		}
		if ids = append(ids, id); x.Stored() {
			files++
		}
	}
	if len(ids) == 1 && !s.needsMeasuring(d.best) {
		return nil
	}
	return ids
}

// isComparable reports whether a member's objects can be read without another member's files.
func isComparable(m view.Member) bool {
	hasFiles := m.UsableDB() || walHasAllWrites(m)
	return hasFiles && !m.DirGone() || m.Facts.Live.OK
}

// isWorthReading reports whether the objects of x could change the choice or the loss. Reading a large db
// delays the recovery, so that is not done to confirm a position, or that a backup is merely older, unless a
// proof needs it.
func (s *sources) isWorthReading(x, best *source) bool {
	switch r := s.relate(x, best); {
	case x == best || r == choice.Contained:
		return false
	case !r.Covered():
		return true
	case r == choice.Presumed && !x.Stored():
		return true
	case r == choice.Presumed && best.isMembersData() && s.coversEveryQuorum(best):
		return true // only this comparison is missing for a proof
	}
	return s.isSmall(x) && s.isSmall(best)
}

// needsMeasuring reports whether only a replay shows which cluster a source holds, or its revision.
func (s *sources) needsMeasuring(x *source) bool {
	if x.Kind == FromQuorum || x.mayAdvance() || x.ownContents == "" {
		return false
	}
	return x.FromWALOnly() || !x.Revision.OK && s.isSmall(x)
}

// isSmall reports whether no db of a source is known to be large. One of unknown size is read, which can only add evidence.
func (s *sources) isSmall(x *source) bool {
	isLarge := func(db cluster.DB, read bool) bool { return read && db.Size > cluster.LargeDB }
	base, _ := ContentsOf(s.v, x.Candidate)
	return !isLarge(base.Get()) && !isLarge(x.wal.DB())
}

// membersMayHaveForked reports whether the rules need the members' objects to tell which cluster is wanted.
func membersMayHaveForked(v view.Cluster) bool {
	_, forcedOut := history.ForcedAlone(v)
	identityInferred := v.Facts.ExpectedIdentity().Member != ""
	uids, secondCluster := map[string]bool{}, false
	for _, m := range v.Members {
		if uid, _ := view.DataUID(m); uid != "" && !v.IsForeign(m) {
			uids[uid] = true
		}
		secondCluster = secondCluster || v.IsForeign(m) && !m.Replaced
	}
	return len(forcedOut) > 0 || identityInferred || secondCluster || len(uids) > 1
}

// comparedAs returns the values of a source's fields ownContents and contents.
func comparedAs(v view.Cluster, c Candidate) (own, atLeast string) {
	switch m := v.Member(c.Member); {
	case c.Kind == FromVault, c.Integrity == Unusable, c.NeedsPageRecovery:
	case c.Stored():
		return c.ID, c.ID
	case c.Kind != FromSurvivor, m.Facts.Live.OK, c.usesOwnFiles() && !m.HasMismatchedWAL():
		return m.SourceID(), m.SourceID()
	case c.Base != nil:
		return "", view.SnapshotID(c.Base.Host, c.Base.Path)
	case c.DB != "" && v.Member(c.DB).Position().Index <= c.LastIndex:
		return "", v.Member(c.DB).SourceID()
	}
	return "", ""
}

// wasAttempted reports whether reading the objects of a source has been tried.
func (s *sources) wasAttempted(x *source) bool {
	_, attempted := s.v.Facts.Compared.Measured(x.contents)
	return attempted
}

// couldNotBeRead reports whether that attempt has failed.
func (s *sources) couldNotBeRead(x *source) bool {
	m, attempted := s.v.Facts.Compared.Measured(x.contents)
	return attempted && m.Revision == 0
}

// OtherHistory is a source with changes by users that a recovery from another source loses.
type OtherHistory struct {
	cluster.UserChanges
	// Undelete is the command that restores its new objects after the recovery. Only a plan has it.
	Undelete string `json:"undelete,omitempty"`
}

// otherHistories returns the sources with changes that kept lacks. It leaves out those whose changes
// a listed source has too, such as the second member of one history.
func (s *sources) otherHistories(kept *source) (out []OtherHistory) {
	compared, id := s.v.Facts.Compared, kept.contents
	lacking := slices.DeleteFunc(slices.Clone(compared.Pairs), func(p cluster.UserChanges) bool {
		if p.Other != id || p.Total() == 0 {
			return true
		}
		x := s.find(func(x *source) bool { return x.ownContents == p.Source })
		return x != nil && !s.conflicting && (s.relate(x, kept).Covered() || s.relate(kept, x).Covered())
	})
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
