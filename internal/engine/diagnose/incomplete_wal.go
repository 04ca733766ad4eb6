package diagnose

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// A leader that still has its log from the first entry sends a new member that log, not its db.
// If the log does not contain the db's data, the new member ends up almost empty. Such a cluster
// cannot replace a member, so all its members are rebuilt from one db instead.

// hasIncompleteWAL reports whether a member, as the leader, may send an incomplete raft log.
func hasIncompleteWAL(m memberView) bool { return m.facts.Disk.Value.Log.Value.Incomplete }

// canAddMember reports whether no serving member is known to have an incomplete WAL.
func (v view) canAddMember() bool {
	return !slices.ContainsFunc(v.inState(StateServing), hasIncompleteWAL)
}

// joinIsUnsafe reports whether a recovery would add a voter that may get incomplete or damaged data.
// A member on a host that was reset is only removed.
func (v view) joinIsUnsafe() bool {
	joining := v.inState(StateLost, StateDamaged, StateRemoved, StateReverted, StateOtherCluster, StateLearner)
	return (!v.canAddMember() || len(v.tiedMembers()) > 0) && len(slices.DeleteFunc(joining, v.wasReset)) > 0
}

// rebuildSource returns the member to rebuild from, if another must join but cannot do so safely.
// In a conflict, resolution chooses the source.
func (v view) rebuildSource(d Diagnosis) (member string, ok bool) {
	needsVoter := d.Scenario == MemberLost || d.Scenario == OtherCluster || v.needsPromotion(d)
	if !needsVoter || !v.joinIsUnsafe() || v.conflicting(conflictsIn(d.Findings)) {
		return "", false
	}
	return v.upToDateMember()
}

// upToDateMember returns a member that has served a linearizable read.
func (v view) upToDateMember() (member string, ok bool) {
	for _, m := range v.inState(StateServing) {
		if linearizable(m) {
			return m.cfg.Name, true
		}
	}
	return "", false
}

// RebuildCommand returns the command that rebuilds all members of a serving cluster from the best
// data. If that is unknown, it returns the command that lists the sources.
func RebuildCommand(f cluster.Facts, d Diagnosis) string {
	v := newView(f)
	if _, source, ok := v.resolution(d); ok && source.Kind != FromQuorum {
		return RestoreCommand(source.ID)
	}
	if member, ok := v.upToDateMember(); ok && !v.conflicting(conflictsIn(d.Findings)) {
		return RestoreCommand("survivor:" + member)
	}
	return "salvor diagnose --verbose"
}
