package diagnose

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
)

// ExpectedUID returns the kube-system UID that the members should hold, whether it is recorded
// or inferred.
func ExpectedUID(f cluster.Facts) string { return newView(f).Facts.ExpectedIdentity().KubeSystemUID }

// HostOfLogWithoutDB returns the host of the most advanced intact WAL that has no db to be
// replayed onto, or "" if there is none.
func HostOfLogWithoutDB(f cluster.Facts) string { return selection.HostOfLogWithoutDB(newView(f)) }

// MemberSources returns the data dir of every member as a source, for a restore that names
// one which the diagnosis has no reason to list.
func MemberSources(f cluster.Facts) []selection.Candidate { return selection.MemberSources(newView(f)) }

// TiedMembers returns one serving member for each hash, if the serving members differ and no hash
// has a quorum. A new member would break the tie in favor of the leader, which may be damaged.
func TiedMembers(f cluster.Facts) []string { return selection.TiedMembers(newView(f)) }

// TieBreaker returns the name of the stopped member whose db shows which serving member is damaged.
func TieBreaker(f cluster.Facts) (string, bool) {
	m, ok := selection.TieBreaker(newView(f))
	return m.Config.Name, ok
}

// BlockedMajority reports whether etcd's corruption check stops a majority of the members.
func BlockedMajority(f cluster.Facts) bool {
	_, ok := findBlockedMajority(newView(f))
	return ok
}

// BlockedTie returns the members to choose from, if etcd's corruption check prevents a quorum and no data has a majority.
func BlockedTie(f cluster.Facts) []string { return blockedTie(newView(f)) }

// RebuildCommand returns the command that rebuilds all members of a serving cluster from the best
// data. If that is unknown, it returns the command that lists the sources.
func RebuildCommand(f cluster.Facts, d Diagnosis) string {
	v := newView(f)
	if c, _ := d.Chosen(); c.NeedsName && c.Kind != selection.FromQuorum {
		return selection.RestoreCommand(c.ID)
	}
	if member, ok := selection.UpToDateMember(v); ok && !selection.Conflicting(v, rules.ConflictsIn(d.Findings)) {
		return selection.RestoreCommand("survivor:" + member)
	}
	return "salvor diagnose --verbose"
}

// QuorumNeeds reports whether a serving cluster may lose its quorum when a member stops.
// A voter that could not be reached, or is not in salvor.yaml, counts as not serving.
func QuorumNeeds(f cluster.Facts, member string) bool {
	v, others := newView(f), 0
	for _, m := range v.InState(cluster.StateServing) {
		if m.Config.Name != member {
			others++
		}
	}
	return v.QuorumServing && others < v.Quorum
}

// MayServeUnqueried reports whether a member's etcd is running and may be serving, although it could not be
// queried: it rejected Salvor, or the query failed for an unknown reason.
func MayServeUnqueried(m cluster.MemberFacts) bool {
	return m.Process.OK && m.Process.Value.Running && !m.Live.OK && !view.Unresponsive(m) && m.Live.Reason != cluster.ReasonCutOff
}

// HazardsOf returns what was read from a candidate's objects.
func HazardsOf(f cluster.Facts, c selection.Candidate) cluster.Hazards {
	_, hazards := selection.ContentsOf(newView(f), c)
	return hazards.Value
}

// HasOnlySetupProblems reports whether the nodes' files can be changed, because etcd needs no plan first.
func HasOnlySetupProblems(f cluster.Facts, d Diagnosis) bool {
	return d.Scenario == Healthy || onlySetupIsBroken(newView(f), d)
}

// HasOutvotedMember reports whether a member serves other data than all the others.
func (d Diagnosis) HasOutvotedMember() bool {
	return slices.ContainsFunc(d.Members, func(m MemberState) bool { return m.Outvoted })
}

// NeedsRecoveryOfData reports whether the members are known to lack the data that a quorum needs.
func (d Diagnosis) NeedsRecoveryOfData() bool { return d.Level.Data != D0 && d.Level.Data != DUnknown }
