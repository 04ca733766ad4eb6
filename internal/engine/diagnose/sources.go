package diagnose

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
)

// conflictsOf returns what the findings and the members' states mean for the choice of a source.
func conflictsOf(v view.Cluster, d Diagnosis) selection.Conflicts {
	conflicts := rules.ConflictsIn(d.Findings)
	d.Scenario = scenario(v, d.Findings)
	conflicts.OnlyReplacements = onlyReplacements(d)
	conflicts.RebuildFrom = findRebuild(v, d).members
	conflicts.InProcess = len(v.OnDeletedFiles()) > 0 && !copiesMayDiffer(v, d) && needsRebuild(v, d.Scenario)
	return conflicts
}

// onlyReplacements reports whether some members have to be replaced, and all others serve.
func onlyReplacements(d Diagnosis) bool {
	replaceable := []cluster.State{cluster.StateLost, cluster.StateDamaged, cluster.StateOtherCluster, cluster.StateRemoved, cluster.StateReverted, cluster.StateHeld}
	others := slices.DeleteFunc(slices.Clone(d.Members), func(m MemberState) bool { return m.State == cluster.StateServing })
	return len(others) > 0 && !slices.ContainsFunc(others, func(m MemberState) bool { return !slices.Contains(replaceable, m.State) })
}

// rebuild is a reason to rebuild a cluster that has its data.
type rebuild struct {
	// members are those whose data may be used. It is nil if the cluster can be repaired in place.
	members []string
	// advice explains the rebuild from one of them.
	advice func(member string) i18n.Text
}

// findRebuild returns why a cluster cannot be repaired in place, although its copies do not conflict.
func findRebuild(v view.Cluster, d Diagnosis) rebuild {
	if selection.NeedsResolution(v, rules.ConflictsIn(d.Findings)) {
		return rebuild{}
	}
	var upToDate, all []string
	if member, ok := selection.UpToDateMember(v); ok {
		upToDate = []string{member}
	}
	for _, m := range v.Members {
		all = append(all, m.Config.Name)
	}
	needsVoter := d.Scenario == MemberLost || d.Scenario == OtherCluster || needsPromotion(v, d)
	blocked, isBlocked := findBlockedMajority(v)
	switch {
	case needsVoter && selection.JoinIsUnsafe(v) && !selection.TieBlocksRepair(v):
		return rebuild{upToDate, func(member string) i18n.Text {
			return i18n.New("allow.rebuild-from-survivor.incomplete-wal",
				"Rebuild all members from %s. Replacing one member is not safe: it may receive only the raft log, which lacks data because a WAL was deleted or replaced.", member)
		}}
	case v.QuorumServing && v.HasCrossedAddresses():
		return rebuild{upToDate, func(member string) i18n.Text {
			return i18n.New("allow.rebuild-from-survivor.crossed",
				"Rebuild all members from %s. Members have each other's data dirs or addresses, and etcd cannot exchange two addresses in its member list.", member)
		}}
	case rejectsData(v, d):
		return rebuild{all, func(member string) i18n.Text {
			return i18n.New("allow.rebuild-from-survivor.rejected",
				"Rebuild the cluster from %s. Salvor can read the files that etcd rejects, and builds new ones from them. Only the v3 data is kept, which is all that Kubernetes uses.", member)
		}}
	case isBlocked && d.Scenario == Stopped:
		// Each committed entry is on a majority, so the longest log of those members has them all.
		return rebuild{blocked.failed, blockedMajorityAdvice}
	}
	return rebuild{}
}

// rejectsData reports whether etcd has no quorum only because it rejects files that Salvor can read.
func rejectsData(v view.Cluster, d Diagnosis) bool {
	cause, found := rules.RootCause(d.Findings)
	return found && d.Scenario == Blocked && v.UnobservedVoters() == 0 && rules.RejectsData(v, cause)
}

// sourceToName returns the recommended source, if naming it is the next step. That is not so while the
// members cannot be observed or started, whatever their data.
func (d Diagnosis) sourceToName(v view.Cluster) (selection.Candidate, bool) {
	c, _ := d.Chosen()
	waitsForHosts := d.Scenario == Unreachable || d.Scenario == CertsExpired || d.Scenario == Blocked && !rejectsData(v, d)
	return c, c.NeedsName && (!waitsForHosts || selection.NeedsResolution(v, rules.ConflictsIn(d.Findings)))
}

// membersToChooseFrom returns one member for each side of a tie that blocks the repair, and that no evidence breaks.
func membersToChooseFrom(v view.Cluster, d Diagnosis) []string {
	if c, _ := d.Chosen(); c.NeedsName {
		return nil
	}
	if selection.TieBlocksRepair(v) {
		return selection.TiedMembers(v)
	}
	return blockedTie(v)
}

// Rivals returns the sources that may have writes which the recommended one lacks.
func (d Diagnosis) Rivals() []selection.Candidate {
	return slices.DeleteFunc(slices.Clone(d.Candidates), func(c selection.Candidate) bool { return !c.Rival })
}

// hasCurrentSurvivor reports whether a member has usable data that no stored source has overtaken.
func (d Diagnosis) hasCurrentSurvivor() bool {
	return !d.HasQuorum() && slices.ContainsFunc(d.Candidates, func(c selection.Candidate) bool {
		return c.Kind == selection.FromSurvivor && c.Integrity != selection.Unusable && !c.Overtaken
	})
}

func (d Diagnosis) hasOvertakenSurvivor() bool {
	return slices.ContainsFunc(d.Candidates, func(c selection.Candidate) bool { return c.Overtaken })
}
