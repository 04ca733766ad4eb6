package diagnose

import "slices"

// A leader that still has its log from the first entry sends a new member that log, not its db.
// If the log does not contain the db's data, the new member ends up almost empty. Such a cluster
// cannot replace a member, so all its members are rebuilt from one db instead.

// hasIncompleteWAL reports whether a member, as the leader, may send an incomplete raft log.
func hasIncompleteWAL(m memberView) bool { return m.facts.Disk.Value.Log.Value.Incomplete }

// canAddMember reports whether no serving member is known to have an incomplete WAL.
func (v view) canAddMember() bool {
	return !slices.ContainsFunc(v.with(StateServing), hasIncompleteWAL)
}

// joinIsUnsafe reports whether a recovery would add a member that may miss data. A member on a
// host that was reset is only removed.
func (v view) joinIsUnsafe() bool {
	toReplace := v.with(StateLost, StateDamaged, StateRemoved, StateReverted, StateOtherCluster)
	return !v.canAddMember() && len(slices.DeleteFunc(toReplace, v.wasReset)) > 0
}

// rebuildSource returns the member to rebuild from, if another has to be replaced and cannot be.
// In a conflict, resolution chooses the source.
func (v view) rebuildSource(d Diagnosis) (member string, ok bool) {
	needsReplacement := d.Scenario == MemberLost || d.Scenario == OtherCluster
	if !needsReplacement || !v.joinIsUnsafe() || v.conflicting(d.Findings) {
		return "", false
	}
	for _, m := range v.with(StateServing) {
		if linearizable(m) {
			return m.cfg.Name, true
		}
	}
	return "", false
}
