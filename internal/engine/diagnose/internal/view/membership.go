package view

import (
	"cmp"
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// readMembership takes the member list from the member with the highest applied index, because an
// older list may include members that have since been removed.
func readMembership(v *Cluster) {
	v.removed = map[cluster.ID]bool{}
	var highestApplied uint64
	for _, m := range v.Members {
		if !v.SameLineage(m) {
			continue
		}
		if d := m.Facts.Disk; d.OK && d.Value.DB.OK {
			for _, id := range d.Value.DB.Value.RemovedMembers {
				v.removed[id] = true
			}
		}
		if list := m.MemberList(); len(list) > 0 && (v.MemberList == nil || m.appliedIndex() > highestApplied) {
			v.MemberList, highestApplied = list, m.appliedIndex()
			v.listsStarts = m.Facts.Live.Value.Members.OK || !m.Facts.Disk.Value.DB.Value.NamesUnknown
		}
	}
	for _, e := range v.MemberList {
		if e.Learner {
			continue
		}
		v.Voters++
		switch {
		case isConfigured(*v, e):
		case v.NeverStarted(e):
			v.Unstarted = append(v.Unstarted, e)
		default:
			v.Unconfigured = append(v.Unconfigured, e)
		}
	}
	if v.Voters == 0 {
		v.Voters = len(v.Members)
	}
	v.Quorum = v.Voters/2 + 1
}

// NeverStarted reports whether a member was added but never started, and so has not published its
// name. If the list does not record that, it is assumed only of an unconfigured second member: the
// first then has every acknowledged write anyway.
func (v Cluster) NeverStarted(e cluster.MemberEntry) bool {
	return e.Name == "" && (v.listsStarts || len(v.MemberList) == 2 && !isConfigured(v, e))
}

// isConfigured reports whether salvor.yaml has a member with the ID, name or a peer URL of e.
func isConfigured(v Cluster, e cluster.MemberEntry) bool {
	return slices.ContainsFunc(v.Members, func(m Member) bool {
		id := m.ID()
		return id.OK && id.Value == e.ID || m.Config.IsListedAs(e)
	})
}

// IsListedLearner reports whether the member list has a learner at a member's address. Unlike the
// member's ID, the address outlives its data dir.
func (v Cluster) IsListedLearner(m Member) bool {
	return slices.ContainsFunc(v.MemberList, func(e cluster.MemberEntry) bool { return e.Learner && cluster.SharesURL(e.PeerURLs, m.Config.PeerURLs) })
}

// IsVoter reports whether a member can vote. Learners and removed members cannot. A member that
// shows no ID and is in an unknown state counts as a voter: its files may record a promotion.
func (v Cluster) IsVoter(m Member) bool {
	id := m.ID()
	if !id.OK || len(v.MemberList) == 0 {
		return m.State == cluster.StateUnknown || !v.IsListedLearner(m)
	}
	for _, e := range v.MemberList {
		if e.ID == id.Value {
			return !e.Learner
		}
	}
	return false
}

// IntactVoters returns the voters of the lineage whose files etcd can start from.
func (v Cluster) IntactVoters() []Member {
	return v.where(func(m *Member) bool { return v.IsIntactVoter(*m) })
}

// IsIntactVoter reports whether a member votes in the lineage and has files that etcd can start from.
func (v Cluster) IsIntactVoter(m Member) bool {
	stateKnownAndCurrent := m.State != cluster.StateUnknown && m.State != cluster.StateReverted
	filesUsable := m.StartBlocker.Reason == NotBlocked && !m.DirGone() && !v.rejoinedEmpty(m) && !m.HasFatalDamage()
	observed := m.Facts.Disk.OK || m.Facts.Live.OK // a response shows that the files work
	return v.SameLineage(m) && v.IsVoter(m) && stateKnownAndCurrent && filesUsable && observed
}

// rejoinedEmpty reports whether a member that once had data has joined again without any. A member
// that was only just added has no name in the member list yet. Some etcd 3.5 releases never store the
// name in the db, so that is trusted only with two voters, where the other has every acknowledged write.
func (v Cluster) rejoinedEmpty(m Member) bool {
	unnamed := slices.ContainsFunc(v.MemberList, func(e cluster.MemberEntry) bool { return e.ID == m.ID().Value && e.Name == "" })
	justAdded := unnamed && v.Voters == 2
	return m.JoinedWithoutData() && !justAdded
}

// UnobservedVoters returns the number of voters about which nothing is known. A voter that never
// started has no data, so it counts only if another voter is unobserved and may have seen it start.
func (v Cluster) UnobservedVoters() int {
	n := len(v.Unconfigured)
	for _, m := range v.InState(cluster.StateUnknown) {
		if v.IsVoter(m) {
			n++
		}
	}
	if n > 0 {
		n += len(v.Unstarted)
	}
	return n
}

// QuorumMayBeServing reports whether a member may be part of a quorum, although authentication or an
// alarm prevented the linearizable read that would prove it.
func (v Cluster) QuorumMayBeServing() bool {
	if v.QuorumServing {
		return false
	}
	for _, m := range v.Members {
		if m.LockedOut() && v.SameLineage(m) {
			return true // it responds, but requires authentication
		}
		if l := m.Facts.Live; l.OK && v.SameLineage(m) && l.Value.Leader != 0 && !l.Value.Linearizable.OK {
			return true
		}
	}
	return false
}

// EntryNames returns the names of member list entries. A member that was added but never started has
// no name yet, so its peer URL is used.
func EntryNames(list ...cluster.MemberEntry) []string {
	var out []string
	for _, e := range list {
		if e.Name == "" && len(e.PeerURLs) > 0 {
			out = append(out, e.PeerURLs[0])
		} else {
			out = append(out, cmp.Or(e.Name, e.ID.String()))
		}
	}
	return out
}

// WasReset reports whether a member's host has lost its control plane files, as after `kubeadm reset`.
func (v Cluster) WasReset(m Member) bool {
	h, ok := v.Facts.Host(m.Config.Host)
	return ok && h.Reached.OK && len(h.ResetFiles()) > 0
}

// OldPeerURLs returns the peer URLs that the member list still has for a member that has
// moved. The member's own flags must agree with salvor.yaml, or a typo there would
// cut a healthy member off.
func (v Cluster) OldPeerURLs(m Member) []string {
	id, moves := m.ID(), v.Facts.Config.Moves
	advertised := slices.ContainsFunc(m.Facts.Start.Value.PeerURLs, func(u string) bool { return slices.Contains(m.Config.PeerURLs, moves.Replace(u)) })
	if !id.OK || !advertised || !isOnlyHolder(v, m) {
		return nil
	}
	for _, e := range v.MemberList {
		if e.ID == id.Value && !cluster.SharesURL(e.PeerURLs, m.Config.PeerURLs) && cluster.OtherOwner(e, m.Config, v.Facts.Config.Members) == "" {
			return e.PeerURLs
		}
	}
	return nil
}

// isOnlyHolder reports whether a member belongs to this cluster, and no other has its ID, as a
// copy of its data dir would.
func isOnlyHolder(v Cluster, m Member) bool {
	return v.SameLineage(m) && !slices.ContainsFunc(v.Members, func(o Member) bool {
		return o.Config.Name != m.Config.Name && v.SameLineage(o) && cluster.Equal(o.ID(), m.ID())
	})
}

// HasMoved reports whether the member list has outdated peer URLs for a member.
func (v Cluster) HasMoved(m Member) bool { return len(v.OldPeerURLs(m)) > 0 }

// TooManyMoved reports whether too few members are at their listed peer URLs to form a quorum.
// Only a quorum can change that list, so the cluster must be rebuilt.
func (v Cluster) TooManyMoved() bool {
	intact := v.IntactVoters()
	inPlace := len(slices.DeleteFunc(slices.Clone(intact), v.HasMoved))
	return !v.QuorumServing && v.Quorum > 1 && inPlace < len(intact) && inPlace+v.UnobservedVoters() < v.Quorum
}

// HasCrossedAddresses reports whether a member has moved to peer URLs that the member list has for another,
// as when two hosts have each other's volumes. etcd refuses such an update, so the cluster must be rebuilt.
func (v Cluster) HasCrossedAddresses() bool {
	return slices.ContainsFunc(v.Members, func(m Member) bool {
		return v.HasMoved(m) && slices.ContainsFunc(v.MemberList, func(e cluster.MemberEntry) bool {
			return e.ID != m.ID().Value && cluster.SharesURL(e.PeerURLs, m.Config.PeerURLs)
		})
	})
}
