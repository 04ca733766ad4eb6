package selection

import (
	"cmp"
	"math"
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/history"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// When copies of the data conflict, Salvor does not choose one by itself. It lists every
// copy as a source, and prints the command for the one with the most changes by users.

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
}

// hasRivalHistory reports whether another history has writes that the members lack.
func (c Conflicts) hasRivalHistory() bool { return c.Rewound || c.LeftBehind }

// membersDiffer reports whether serving members are known to hold different data.
func (c Conflicts) membersDiffer() bool { return c.Diverged || c.CorruptAlarm }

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

// offerMembers adds the data dir of every member that is not a candidate yet, whatever its
// cluster ID, and whether it runs or not.
func offerMembers(v view.Cluster, candidates []Candidate) []Candidate {
	for _, m := range v.Members {
		listed := slices.ContainsFunc(candidates, func(c Candidate) bool {
			return c.Member == m.Config.Name && (c.Kind == FromSurvivor || c.Kind == FromPages)
		})
		if listed || m.Replaced || !m.HasData() {
			continue
		}
		if v.HasDBWithoutWAL(m) {
			candidates = append(candidates, pageRecoveryOf(m))
			continue
		}
		// Another member's db may belong to another history, so it must not be borrowed.
		c := survivor(v, m)
		borrowsDB := c.DB != "" && c.DB != m.Config.Name
		if c.Integrity == Unusable || c.Base != nil || borrowsDB {
			continue
		}
		c.Why = oneOfTwoHistories(c.ID)
		if v.IsForeign(m) {
			c.Why = i18n.New("candidate.other-history",
				"not chosen: it has a different cluster ID. To keep this history instead, use --source %s", c.ID)
		}
		candidates = append(candidates, c)
	}
	return candidates
}

// MemberSources returns the data dir of every member as a source, without borrowing another's db.
func MemberSources(v view.Cluster) []Candidate {
	members := offerMembers(v, nil)
	e := newEvidence(newSources(v), Conflicts{}, members, doubts())
	for i, c := range members {
		members[i].Loss = e.loss(c)
		if v.Member(c.Member).State == cluster.StateServing { // in a conflict, the diagnosis lists it
			members[i].Why = whyChosen(FromQuorum)
		}
	}
	return members
}

// Resolution ends a conflict.
type Resolution struct {
	// Source has the data to keep.
	Source Candidate
	// Replaces is true if only the members that differ from it are replaced. Otherwise all are rebuilt.
	Replaces bool
	// ByHash is true if it takes the members' hashes to tell which differ.
	ByHash bool
}

// Resolve ends a conflict by keeping the most changes by users.
// onlyReplacements says that every member that is not serving has to be replaced.
func Resolve(v view.Cluster, candidates []Candidate, conflicts Conflicts, onlyReplacements bool) (Resolution, bool) {
	// A cluster that was simply replaced is recovered from its backup, with no choice to make.
	plainReplacement := len(v.Replaced()) > 0 && !MustChooseHistory(v, conflicts)
	if !Conflicting(v, conflicts) || plainReplacement {
		return Resolution{}, false
	}
	oneLog := history.ShareOneLog(v.InState(cluster.StateServing)) && conflicts.ForkedMember == ""
	source, ok := mostUserChanges(v, candidates, conflicts)
	// Replacing the one member that differs needs no outage, and is right if the others have more.
	majorityHasMost := source.Kind == FromSurvivor && slices.ContainsFunc(v.Members, func(m view.Member) bool { return Outvoted(v, m, conflicts) && m.Config.Name != source.Member })
	hashesDecide := conflicts.membersDiffer() && !MustChooseHistory(v, conflicts) && (oneLog || majorityHasMost)
	switch {
	case hashesDecide:
		return resolveByMajority(v, candidates, conflicts)
	case !ok:
		return Resolution{}, false
	case source.Kind != FromQuorum:
		return Resolution{Source: source}, true
	case onlyReplacements && len(v.InState(cluster.StateServing)) >= v.Quorum && canAddMember(v):
		return Resolution{Source: source, Replaces: true}, true
	}
	return restoreSurvivor(candidates, source.Member)
}

// resolveByMajority handles members that have applied the same writes and hold different
// data. Their revisions cannot show which is damaged, but a majority of hashes can.
func resolveByMajority(v view.Cluster, candidates []Candidate, conflicts Conflicts) (Resolution, bool) {
	if slices.ContainsFunc(v.Members, func(m view.Member) bool { return Outvoted(v, m, conflicts) }) {
		source, ok := Chosen(candidates)
		return Resolution{Source: source, Replaces: true, ByHash: true}, ok
	}
	_, groups := history.HashGroups(v)
	for _, names := range groups {
		if len(names) >= v.Quorum {
			return restoreSurvivor(candidates, names[0])
		}
	}
	if m, found := TieBreaker(v); found {
		return restoreSurvivor(candidates, m.Facts.HashComparison.Same[0])
	}
	return Resolution{}, false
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

// mostRevisions returns the source with the most writes of any kind. Among equals it prefers a member,
// then one whose hash more members share, and then the first.
func mostRevisions(v view.Cluster, members, stored []Candidate) (best Candidate, found bool) {
	if len(members) > 0 {
		best, found = slices.MaxFunc(members, func(a, b Candidate) int {
			return cmp.Or(compareMemberWrites(v, a, b), cmp.Compare(countSharingHash(v, a.Member), countSharingHash(v, b.Member)))
		}), true
	}
	// If a restore by hand raised the members' revision, older sources get the same bump to be comparable.
	_, bumped := history.LostByBump(v)
	clusterRevision := history.OwnRevision(v)
	writes := func(c Candidate) int64 {
		if bumped && cluster.HiddenByBump(clusterRevision, c.Revision.Value) {
			return c.Revision.Value + cluster.RevisionBump
		}
		return c.Revision.Value
	}
	for _, c := range stored {
		if !found || writes(c) > writes(best) {
			best, found = c, true
		}
	}
	return best, found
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

// contenders returns the sources that could end a conflict: the members' data, and the backups
// and copies of this cluster.
func contenders(v view.Cluster, candidates []Candidate, conflicts Conflicts) (members, stored []Candidate) {
	// A quorum stands for its members only if they agree.
	quorumAgrees := v.QuorumServing && !conflicts.membersDiffer() && !conflicts.RestoredAlone
	superseded, expected := supersededIDs(v), leaseTime{kubeSystemUID: v.Facts.ExpectedIdentity().KubeSystemUID}
	for _, c := range candidates {
		inQuorum := c.Kind == FromSurvivor && v.Member(c.Member).State == cluster.StateServing
		switch {
		case c.Integrity == Unusable, !c.Revision.OK, superseded[c.ID]: // cannot be restored
		case c.Kind == FromDisks, c.Kind == FromQuorum && !quorumAgrees, inQuorum && quorumAgrees: // represented by another candidate
		case !c.Stored():
			members = append(members, c)
		case !expected.differsInCluster(leaseTimeOf(v, c)):
			stored = append(stored, c)
		}
	}
	return members, stored
}

// compareMemberWrites orders two members' data by the number of writes.
//
// A restore can raise a member's revision without a write; the manuals of etcd and Kubernetes
// add one billion. Whole billions are therefore left out. That does not apply to a backup or a
// copy that is a billion behind: it belongs to a history that the restore ended. The exception
// is LostByBump.
func compareMemberWrites(v view.Cluster, a, b Candidate) int {
	return cmp.Compare(math.Remainder(float64(revisionWithoutRepeats(v, a)-revisionWithoutRepeats(v, b)), cluster.RevisionBump), 0)
}

// revisionWithoutRepeats returns a source's revision without the writes that it has applied twice. A
// member that was restored on its own and then rejoined has applied the leader's whole log on
// top of the snapshot. It has at least the snapshot's writes, and more than the leader's.
func revisionWithoutRepeats(v view.Cluster, c Candidate) int64 {
	m := v.Member(c.Member)
	if c.Kind != FromSurvivor || m.Facts.Disk.Value.Log.Value.Restored == 0 {
		return c.Revision.Value
	}
	for _, o := range v.InState(cluster.StateServing) {
		if r := o.Revision().Value; o.Facts.Disk.Value.Log.Value.FromBootstrap && history.ShareRequest(m, o) && r < c.Revision.Value {
			return max(c.Revision.Value-r, r) + 1
		}
	}
	return c.Revision.Value
}

// restoreSurvivor rebuilds the cluster from a member, if its data is usable.
func restoreSurvivor(candidates []Candidate, member string) (Resolution, bool) {
	source, ok := First(candidates, func(c Candidate) bool { return c.Kind == FromSurvivor && c.Member == member && c.Integrity != Unusable })
	return Resolution{Source: source}, ok
}
