package selection

import (
	"cmp"
	"math"
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/history"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// Conflicts is what the diagnosis rules have found out about copies of the data that disagree.
type Conflicts struct {
	// Rewound is true if another source has seen writes that the members lack.
	Rewound bool
	// LeftBehind is true if the cluster was recreated, and its old data is still on the hosts.
	LeftBehind bool
	// Diverged is true if serving members hold different data.
	Diverged bool
	// CorruptAlarm is true if etcd itself has noticed such a difference.
	CorruptAlarm bool
	// RestoredAlone is true if members were restored as clusters of one.
	RestoredAlone bool
	// ForkedMember names a member that has committed writes which the serving members lack, if any.
	ForkedMember string
	// OnlyReplacements is true if some members have to be replaced, and all others serve.
	OnlyReplacements bool
	// RebuildFrom names the members to rebuild from, if the cluster has its data but cannot continue in place.
	RebuildFrom []string
	// InProcess is true if a member that runs on deleted files cannot be replaced, so that those files are a source.
	InProcess bool
}

// hasRivalHistory reports whether another history has writes that the members lack.
func (c Conflicts) hasRivalHistory() bool { return c.Rewound || c.LeftBehind }

// membersDiffer reports whether serving members are known to hold different data.
func (c Conflicts) membersDiffer() bool { return c.Diverged || c.CorruptAlarm }

func (c Conflicts) membersAgree() bool { return !c.membersDiffer() && !c.RestoredAlone }

// DataMayDiffer reports whether members of one cluster hold, or may hold, different data. No copy
// is then known to be correct, even if a quorum is serving.
func (c Conflicts) DataMayDiffer() bool { return c.membersDiffer() || c.ForkedMember != "" }

// Conflicting reports whether no copy of the data is known to include all the others.
func Conflicting(v view.Cluster, conflicts Conflicts) bool {
	return conflicts.hasRivalHistory() || conflicts.DataMayDiffer() || conflicts.RestoredAlone || QuorumReliesOnOtherData(v)
}

// MustChooseHistory reports whether there are two histories or two clusters, of which only the
// operator can decide which to keep.
func MustChooseHistory(v view.Cluster, conflicts Conflicts) bool {
	return conflicts.hasRivalHistory() || ReplacementMayBeWanted(v) || QuorumReliesOnOtherData(v)
}

// NeedsResolution reports whether the operator has to end a conflict. A cluster that was simply replaced is
// recovered from its backup, with no choice to make.
func NeedsResolution(v view.Cluster, conflicts Conflicts) bool {
	plainReplacement := len(v.Replaced()) > 0 && !MustChooseHistory(v, conflicts)
	return Conflicting(v, conflicts) && !plainReplacement
}

// resolve turns the best data into a source that the members can be repaired or rebuilt from.
func (s *sources) resolve(d decision) decision {
	v, conflicts := s.v, s.conflicts
	oneLog := history.ShareOneLog(v.InState(cluster.StateServing)) && conflicts.ForkedMember == ""
	// Replacing the one member that differs needs no outage, and is right if the others have more.
	majorityHasMost := d.best.isMembersData() && slices.ContainsFunc(v.Members, func(m view.Member) bool { return Outvoted(v, m, conflicts) && m.Config.Name != d.best.Member })
	canReplace := conflicts.OnlyReplacements && len(v.InState(cluster.StateServing)) >= v.Quorum && canAddMember(v)
	hashesDecide := conflicts.membersDiffer() && !MustChooseHistory(v, conflicts) && (oneLog || majorityHasMost)
	switch {
	case !NeedsResolution(v, conflicts):
		if x := s.survivorOf(conflicts.RebuildFrom...); x != nil && !d.best.Stored() {
			d.best, d.needsName = x, true
		}
		return d
	case hashesDecide:
		if x := s.resolveByHash(); x != nil {
			return decision{best: x, needsName: true}
		}
		if v.QuorumServing || d.best.wal.Running() { // without a majority, no member is recommended
			running := slices.DeleteFunc(slices.Clone(v.Members), func(m view.Member) bool { return !m.Running() })
			return decision{best: s.all[0], needsName: !v.QuorumServing && len(running) < v.Quorum} // a rebuild would copy its damage
		}
	case d.best.Kind == FromQuorum && canReplace:
	case d.best.Kind == FromQuorum, d.best.Kind == FromDisks:
		d.best = cmp.Or(s.survivorOf(d.best.Member), d.best)
	}
	d.needsName = true
	return d
}

// resolveByHash handles members that have applied the same writes and hold different
// data. Their revisions cannot show which is damaged, but a majority of hashes can.
func (s *sources) resolveByHash() *source {
	v := s.v
	if slices.ContainsFunc(v.Members, func(m view.Member) bool { return Outvoted(v, m, s.conflicts) }) {
		return s.find(func(x *source) bool { return x.Kind == FromQuorum })
	}
	_, groups := history.HashGroups(v)
	for _, names := range groups {
		if len(names) >= v.Quorum {
			return s.survivorOf(names[0])
		}
	}
	if m, found := TieBreaker(v); found {
		return s.survivorOf(m.Facts.HashComparison.Same[0])
	}
	return nil
}

// survivorOf returns the most advanced usable data of the named members, or nil.
func (s *sources) survivorOf(members ...string) *source {
	return s.find(func(x *source) bool {
		return x.Kind == FromSurvivor && x.Integrity != Unusable && slices.Contains(members, x.Member)
	})
}

// Outvoted reports whether all members serve, and only m's data differs from the others'.
func Outvoted(v view.Cluster, m view.Member, conflicts Conflicts) bool {
	if len(v.InState(cluster.StateServing)) < len(v.Members) || conflicts.CorruptAlarm || history.LeftOutOfRestore(v, m) {
		return false
	}
	_, groups := history.HashGroups(v)
	hasUniqueHash, otherGroupSize := false, 0
	for _, names := range groups {
		if slices.Equal(names, []string{m.Config.Name}) {
			hasUniqueHash = true
		} else {
			otherGroupSize = len(names)
		}
	}
	// Equal hashes at the lowest revision say nothing about the revisions above it, and
	// members with different logs may be unable to form a quorum once m is stopped.
	rest := slices.DeleteFunc(v.InState(cluster.StateServing), func(o view.Member) bool { return o.Config.Name == m.Config.Name })
	canReplace := history.ShareOneLog(rest) && !slices.ContainsFunc(rest, view.Member.HasIncompleteWAL)
	return hasUniqueHash && canReplace && len(groups) == 2 && otherGroupSize >= v.Quorum && otherGroupSize == len(v.Members)-1
}

// countSharingHash returns how many members have a member's hash, or 0 if no hashes differ.
func countSharingHash(v view.Cluster, member string) int {
	_, groups := history.HashGroups(v)
	for _, names := range groups {
		if slices.Contains(names, member) {
			return len(names)
		}
	}
	return 0
}

// compareMemberWrites orders two members' data by the number of writes, and then by how many members share its hash.
//
// A restore can raise a member's revision without a write; the manuals of etcd and Kubernetes
// add one billion. Whole billions are therefore left out.
func compareMemberWrites(v view.Cluster, a, b Candidate) int {
	lead := math.Remainder(float64(revisionWithoutRepeats(v, a)-revisionWithoutRepeats(v, b)), cluster.RevisionBump)
	return cmp.Or(cmp.Compare(lead, 0), cmp.Compare(countSharingHash(v, a.Member), countSharingHash(v, b.Member)))
}

// revisionWithoutRepeats returns a source's revision without the writes that it has applied twice. A
// member that was restored on its own and then rejoined has applied the leader's whole log on
// top of the snapshot. It has at least the snapshot's writes, and more than the leader's.
func revisionWithoutRepeats(v view.Cluster, c Candidate) int64 {
	m := v.Member(c.Member)
	if c.Kind != FromSurvivor || !m.WALShowsRestore() {
		return c.Reached()
	}
	for _, o := range v.InState(cluster.StateServing) {
		if r, known := o.Revision().Get(); known && o.WALShowsBootstrap() && history.ShareRequest(m, o) && r < c.Reached() {
			return max(c.Reached()-r, r) + 1
		}
	}
	return c.Reached()
}
