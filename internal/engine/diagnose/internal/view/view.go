// Package view answers the basic questions about observed facts: which cluster the members belong to,
// what state each is in, whether a quorum is serving, and which snapshots are intact. It reports no
// findings and chooses no source.
package view

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose/chain"
)

// Cluster holds the facts and what is derived from them: the state of each member, the cluster that
// they belong to, and whether a quorum is serving. It is computed once for a diagnosis.
type Cluster struct {
	Facts   cluster.Facts
	Members []Member
	// Chain has the links of each node. It is empty if the hosts have not reported their programs.
	Chain []chain.Node
	// Lineage is the etcd cluster ID that is accepted as the cluster's own.
	Lineage cluster.Known[cluster.ID]
	// MemberList is the lineage's most recent member list. It is empty if none could be read.
	MemberList []cluster.MemberEntry
	// listsStarts is whether MemberList has the name of every member that has started. See cluster.DB.NamesUnknown.
	listsStarts bool
	// removed holds the IDs of members that were removed from the lineage.
	removed map[cluster.ID]bool
	// Voters and Quorum are counted from MemberList, or from the configuration if that is empty.
	Voters, Quorum int
	// Unconfigured are the voters in MemberList that are missing from salvor.yaml, so nothing is known
	// about them. Unstarted are such voters that were added but never started.
	Unconfigured, Unstarted []cluster.MemberEntry
	// SnapshotFiles holds the snapshot files by candidate ID.
	SnapshotFiles map[string]cluster.SnapshotFacts
	// newestSnapshot is the newest intact snapshot of this cluster. Its DB is unknown if there is none.
	newestSnapshot cluster.SnapshotFacts
	// QuorumServing is true if a linearizable read succeeded.
	QuorumServing bool
	// ServesAPIServer holds the members that did not respond to Salvor but serve a ready API server.
	ServesAPIServer map[string]bool
}

// OfMembers returns a view with only the members and their lineage.
func OfMembers(f cluster.Facts) Cluster {
	v := Cluster{Facts: f, Members: slices.Grow([]Member(nil), len(f.Config.Members))}
	for _, m := range f.Config.Members {
		v.Members = append(v.Members, newMember(f, m))
	}
	v.Lineage = lineageOf(v.Members)
	markSeparate(&v)
	return v
}

// New derives the lineage, the membership and each member's state from the facts.
func New(f cluster.Facts) Cluster {
	v := OfMembers(f)
	v.Chain = chain.Of(f)
	inferIdentity(&v)
	markReplaced(&v)
	readMembership(&v)
	v.QuorumServing = slices.ContainsFunc(v.Members, func(m Member) bool { return v.SameLineage(m) && m.Linearizable() })
	v.ServesAPIServer = servingBehindAPI(v)
	for i := range v.Members {
		v.Members[i].State = stateOf(v, v.Members[i])
	}
	v.newestSnapshot, v.SnapshotFiles = newestSnapshot(v), map[string]cluster.SnapshotFacts{}
	for _, h := range f.Hosts {
		for _, s := range h.Snapshots {
			v.SnapshotFiles[SnapshotID(h.Name, s.Path)] = s
		}
	}
	return v
}

// Member returns the member with the given name, or the zero Member if there is none.
func (v Cluster) Member(name string) Member {
	for _, m := range v.Members {
		if m.Config.Name == name {
			return m
		}
	}
	return Member{}
}

// InState returns the members that are in any of the given states.
func (v Cluster) InState(states ...cluster.State) []Member {
	return v.where(func(m *Member) bool { return slices.Contains(states, m.State) })
}

// where returns the members that match. It allocates at most once, because a Member takes kilobytes.
func (v Cluster) where(matches func(*Member) bool) (out []Member) {
	for i := range v.Members {
		if matches(&v.Members[i]) {
			out = append(slices.Grow(out, len(v.Members)-i), v.Members[i])
		}
	}
	return out
}

// SameLineage reports whether a member is known to hold this cluster's data.
func (v Cluster) SameLineage(m Member) bool {
	id, ok := m.ClusterID()
	return ok && !m.Replaced && !m.Separate && v.Lineage.OK && id == v.Lineage.Value
}

// IsForeign reports whether a member belongs to a different cluster than the lineage.
func (v Cluster) IsForeign(m Member) bool {
	id, ok := m.ClusterID()
	differs := ok && v.Lineage.OK && id != v.Lineage.Value
	return m.Replaced || m.Separate || differs
}
