package selection

import (
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/history"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// A leader that still has its log from the first entry sends a new member that log, not its db.
// If the log does not contain the db's data, the new member ends up almost empty. Such a cluster
// cannot replace a member, so all its members are rebuilt from one db instead.

// canAddMember reports whether no serving member is known to have an incomplete WAL.
func canAddMember(v view.Cluster) bool {
	return !slices.ContainsFunc(v.InState(cluster.StateServing), view.Member.HasIncompleteWAL)
}

// JoinIsUnsafe reports whether a recovery would add a voter that may get incomplete or damaged data.
// A member on a host that was reset is only removed.
func JoinIsUnsafe(v view.Cluster) bool {
	joining := v.InState(cluster.StateLost, cluster.StateDamaged, cluster.StateRemoved, cluster.StateReverted, cluster.StateOtherCluster, cluster.StateLearner)
	leaderMaySendBadData := !canAddMember(v) || len(TiedMembers(v)) > 0
	return leaderMaySendBadData && len(slices.DeleteFunc(joining, v.WasReset)) > 0
}

// UpToDateMember returns a member that has served a linearizable read.
func UpToDateMember(v view.Cluster) (member string, ok bool) {
	for _, m := range v.InState(cluster.StateServing) {
		if m.Linearizable() {
			return m.Config.Name, true
		}
	}
	return "", false
}

// TiedMembers returns one serving member for each hash, if the hashes differ and none has a quorum.
func TiedMembers(v view.Cluster) (tied []string) {
	_, groups := history.HashGroups(v)
	serving := v.InState(cluster.StateServing)
	for _, group := range groups {
		if len(group) >= v.Quorum {
			return nil
		}
		if i := slices.IndexFunc(serving, func(m view.Member) bool { return slices.Contains(group, m.Config.Name) }); i >= 0 {
			tied = append(tied, serving[i].Config.Name)
		}
	}
	if len(tied) < 2 {
		return nil
	}
	slices.Sort(tied)
	return tied
}

// TieBlocksRepair reports whether the serving members are tied, and another member must join them or
// differs from all of them.
func TieBlocksRepair(v view.Cluster) bool {
	differsFromAll := slices.ContainsFunc(v.InState(cluster.StateStopped, cluster.StateStuck), func(m view.Member) bool {
		c := m.Facts.HashComparison
		return c != nil && len(c.Different) >= len(v.InState(cluster.StateServing))
	})
	return len(TiedMembers(v)) > 0 && (JoinIsUnsafe(v) || differsFromAll)
}

// TieBreaker returns a stopped member that forms a majority with the serving members that match
// its db. It cannot start while a member with different data serves.
func TieBreaker(v view.Cluster) (view.Member, bool) {
	for _, m := range v.InState(cluster.StateStopped, cluster.StateStuck) {
		if c := m.Facts.HashComparison; c != nil && len(c.Different) > 0 && len(c.Same)+1 >= v.Quorum && stillAgree(v, c.Same) {
			return m, true
		}
	}
	return view.Member{}, false
}

// stillAgree reports whether serving members also have one hash at a recent revision.
func stillAgree(v view.Cluster, members []string) bool {
	_, groups := history.HashGroups(v)
	for _, group := range groups {
		if !slices.ContainsFunc(members, func(name string) bool { return !slices.Contains(group, name) }) {
			return len(members) > 0
		}
	}
	return false
}

// RebuildChoices lists, for each member, the command that rebuilds the cluster from it.
func RebuildChoices(members []string) string {
	commands := make([]string, len(members))
	for i, name := range members {
		commands[i] = "`" + RestoreCommand("survivor:"+name) + "`"
	}
	return strings.Join(commands, ", ")
}
