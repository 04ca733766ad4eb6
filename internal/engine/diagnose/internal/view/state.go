package view

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose/chain"
)

// stateOf classifies a member. The first matching case decides, and missing facts lead to StateUnknown.
func stateOf(v Cluster, m Member) cluster.State {
	if v.onlyWALUnknown(m) {
		return cluster.StateUnknown
	}
	return stateApartFromWAL(v, m)
}

// onlyWALUnknown reports whether a stopped member's WAL cannot be read while no quorum serves. It may have the last
// writes, and may still complete a quorum.
func (v Cluster) onlyWALUnknown(m Member) bool {
	return m.HasUnreadWAL() && !v.QuorumServing && stateApartFromWAL(v, m) == cluster.StateStopped
}

// IsUnknownButSilent reports whether only a member's WAL is unknown, and neither it nor its peers can be serving unseen.
func (v Cluster) IsUnknownButSilent(m Member) bool {
	isUnlistedVoter := func(e cluster.MemberEntry) bool { return !e.Learner && !isConfigured(v, e) }
	return v.onlyWALUnknown(m) && !v.QuorumMayBeServing() && !slices.ContainsFunc(m.MemberList(), isUnlistedVoter)
}

func stateApartFromWAL(v Cluster, m Member) cluster.State {
	switch {
	case m.HostGone && !v.QuorumServing:
		return cluster.StateLost // while a quorum serves, no host needs to be given up
	case !m.Reached:
		return cluster.StateUnknown
	case v.IsForeign(m):
		return cluster.StateOtherCluster
	case m.Facts.Live.OK:
		return liveState(v, m)
	case m.Unmounted(), m.mayBeUnmounted():
		return cluster.StateUnknown // the visible directory may only be the empty mount point
	case m.DirGone():
		return cluster.StateLost
	case wasRemoved(v, m):
		return cluster.StateRemoved
	case v.ServesAPIServer[m.Config.Name]:
		return cluster.StateUnknown // it serves an API server, although it did not respond to Salvor
	case m.mayServeUnobserved():
		return cluster.StateUnknown
	case m.JoinedWithoutData() && m.bootstrappedAlone():
		return cluster.StateLost // a start would not bring it back into the cluster
	case v.rejoinedEmpty(m) && !v.QuorumServing && !v.QuorumMayBeServing():
		return cluster.StateLost // only a quorum could send it the data
	case m.etcdRuns() && !m.WALBehindDB():
		return cluster.StateStuck
	case !m.Facts.Disk.OK || !m.Facts.Process.OK:
		return cluster.StateUnknown
	case m.HasFatalDamage():
		return cluster.StateDamaged
	}
	return cluster.StateStopped
}

func liveState(v Cluster, m Member) cluster.State {
	switch {
	case m.DirGone():
		return cluster.StateLost // it runs on deleted files and will not survive a restart
	case m.RunsOnDeletedFiles() && !m.CanRewriteDB():
		return cluster.StateDamaged
	case m.Facts.Live.Value.Learner:
		return cluster.StateLearner
	case chain.MemberResponse(m.Facts.Live, v.QuorumServing) >= chain.Unproven:
		return cluster.StateServing
	}
	return cluster.StateNoQuorum
}

// wasRemoved reports whether a member's files belong to a member that was removed from the cluster.
func wasRemoved(v Cluster, m Member) bool {
	id := m.ID()
	if !id.OK || !v.SameLineage(m) || m.Facts.Live.OK {
		return false
	}
	hasTombstone := len(m.Server().PathsOf(cluster.ObstacleTombstone)) > 0
	if v.removed[id.Value] || hasTombstone && v.QuorumServing {
		return true
	}
	listed := slices.ContainsFunc(v.MemberList, func(e cluster.MemberEntry) bool { return e.ID == id.Value })
	return !listed && len(v.MemberList) > 0 && v.QuorumServing // without a quorum, the list may be outdated
}
