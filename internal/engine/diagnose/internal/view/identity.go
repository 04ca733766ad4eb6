package view

import (
	"cmp"
	"path"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// DataUID returns the kube-system UID in a member's data. A missing namespace counts only
// after a linearizable read, since a member that is catching up lacks it too.
func DataUID(m Member) (uid string, known bool) {
	if live := m.Facts.Live.Value.KubeSystemUID; m.Facts.Live.OK && live.OK {
		return live.Value, live.Value != "" || m.Linearizable()
	}
	uid = cmp.Or(m.Replayed.KubeSystemUID, m.Facts.Hazards.Value.System)
	return uid, uid != ""
}

// inferIdentity takes an unrecorded identity from the member with the cluster's data, if other members
// have started empty under the same etcd cluster ID. They must not outvote it because they are healthy.
func inferIdentity(v *Cluster) {
	if v.Facts.ExpectedIdentity().KubeSystemUID != "" {
		return
	}
	var best Member
	for _, m := range v.Members {
		uid, _ := DataUID(m)
		if uid == "" || v.IsForeign(m) || outweighs(*v, best, m) {
			continue
		}
		if slices.ContainsFunc(v.Members, func(o Member) bool { return v.SameLineage(o) && outweighs(*v, m, o) }) {
			best = m
			v.Facts.Identity.Value.KubeSystemUID, v.Facts.Identity.Value.Member = uid, m.Config.Name
		}
	}
}

// outweighs reports whether two members hold different Kubernetes clusters, of which m's is the one to keep.
func outweighs(v Cluster, m, other Member) bool {
	uid, _ := DataUID(m)
	otherUID, known := DataUID(other)
	switch {
	case uid == "" || uid == otherUID:
		return false
	case otherUID == "": // such members can also rejoin the old leader and skip its first entries
		return known || quorumIsEmpty(v, other)
	case m.Linearizable() && !other.Linearizable():
		return false // the other member is reported as a second history
	}
	if lead := v.Facts.Compared.Lead(m.SourceID(), other.SourceID()); lead != 0 {
		return lead > 0
	}
	// A new cluster soon passes a small one's revision, but the other members have not joined it.
	size := cmp.Or(cmp.Compare(len(m.MemberList()), len(other.MemberList())), cmp.Compare(m.Revision().Value, other.Revision().Value))
	return other.startedEmpty() && (size > 0 || !m.startedEmpty())
}

// startedEmpty reports whether a member's cluster was bootstrapped only recently.
func (m Member) startedEmpty() bool {
	return m.IsYoung() && !m.WALShowsRestore()
}

// markReplaced finds members that would be mistaken for the cluster although their data is
// another cluster's, and chooses the lineage among the others. Data that Salvor has built
// is exempt, because an operator has approved that restore.
func markReplaced(v *Cluster) {
	expected := v.Facts.ExpectedIdentity().KubeSystemUID
	differs := func(m Member) bool {
		id, _ := m.ClusterID()
		return !v.BuiltBySalvor(id) && contradicted(*v, m)
	}
	if !slices.ContainsFunc(v.Members, func(m Member) bool { return v.SameLineage(m) && differs(m) }) {
		return
	}
	for i, m := range v.Members {
		uid, _ := DataUID(m)
		// A peer of the replacement may not report its UID, for example while it is starting.
		mayFollowIt := m.etcdRuns() || m.JoinedWithoutData()
		peerOfReplacement := v.SameLineage(m) && mayFollowIt && (uid == "" || uid != expected) && !servesExpected(*v)
		v.Members[i].Replaced = differs(m) || peerOfReplacement
	}
	v.Lineage = lineageOf(slices.DeleteFunc(slices.Clone(v.Members), func(m Member) bool { return m.Replaced }))
}

// servesExpected reports whether a member serves the expected kube-system UID with a quorum.
func servesExpected(v Cluster) bool {
	return slices.ContainsFunc(v.Members, func(m Member) bool {
		uid, _ := DataUID(m)
		return v.SameLineage(m) && m.Linearizable() && uid != "" && uid == v.Facts.ExpectedIdentity().KubeSystemUID
	})
}

// BuiltBySalvor reports whether a Salvor case created the etcd cluster with the given ID.
func (v Cluster) BuiltBySalvor(id cluster.ID) bool {
	return slices.ContainsFunc(v.Facts.Hosts, func(h cluster.HostFacts) bool { return slices.Contains(h.BuiltClusters, id) })
}

// contradicted reports whether there is evidence that a member's data is another cluster's.
// Evidence that may be outdated counts only against a cluster that has just started empty.
func contradicted(v Cluster, m Member) bool {
	expected := v.Facts.ExpectedIdentity()
	startedEmpty := m.startedEmpty()
	if expected.KubeSystemUID == "" {
		return startedEmpty && v.PodsPredate(m)
	}
	uid, known := DataUID(m)
	known = known || quorumIsEmpty(v, m)
	isWeak := expected.Untrusted || expected.Backup == "" && (expected.Case != "" || expected.Partial)
	mayBeOutdated := isWeak && !servesExpected(v)
	evidenceCounts := startedEmpty || !mayBeOutdated
	return known && uid != expected.KubeSystemUID && evidenceCounts
}

// quorumIsEmpty reports whether m and a quorum of its etcd cluster were bootstrapped and have no
// kube-system namespace on disk. In that case, m is not merely catching up.
func quorumIsEmpty(v Cluster, m Member) bool {
	id, _ := m.ClusterID()
	isEmpty := func(o Member) bool {
		otherID, _ := o.ClusterID()
		log, objects := o.Facts.Disk.Value.Log.Value, o.Facts.Hazards
		return otherID == id && objects.OK && objects.Value.System == "" && log.FromBootstrap && log.Restored == 0 && o.Revision().Value < cluster.YoungClusterLimit
	}
	list, empty := m.Facts.Disk.Value.DB.Value.Members, 0
	for _, e := range list {
		if slices.ContainsFunc(v.Members, func(o Member) bool { return cluster.Equal(o.ID(), cluster.Is(e.ID)) && isEmpty(o) }) {
			empty++
		}
	}
	return isEmpty(m) && empty > len(list)/2
}

// FirstRevisions is the revision below which a missing kube-system namespace means an empty cluster.
// A running API server takes minutes to create it again, but one with another etcd prefix never does.
const FirstRevisions = 1000

// MayHaveObjects reports whether a member may hold a Kubernetes cluster, possibly under an etcd prefix
// where Salvor does not look for kube-system. The revision counts too, since the flag may be unknown.
func (v Cluster) MayHaveObjects(m Member) bool {
	uid, _ := DataUID(m)
	return uid != "" || m.Revision().Value >= FirstRevisions || hasCustomPrefix(v)
}

// hasCustomPrefix reports whether an API server is known to store its objects outside /registry.
func hasCustomPrefix(v Cluster) bool {
	return slices.ContainsFunc(v.Facts.Hosts, func(h cluster.HostFacts) bool {
		prefix, ok := apiServerFlag(h.Node.Kubernetes.Value, "etcd-prefix")
		return ok && path.Join("/", prefix) != "/registry" // the API server normalizes it in the same way
	})
}

// PodsPredate reports whether the running pods come from an earlier cluster than a member's data.
func (v Cluster) PodsPredate(m Member) bool {
	if _, known := DataUID(m); !known || v.MayHaveObjects(m) {
		return podsOlderThan(v, m) > 0
	}
	return slices.ContainsFunc(v.Facts.Hosts, func(h cluster.HostFacts) bool {
		return slices.ContainsFunc(h.Node.Pods.Value, func(p cluster.RunningPod) bool {
			return !p.Created.IsZero() && p.Created.Before(m.Facts.Process.Value.Since)
		})
	})
}

// podsOlderThan returns the number of running pods if all of them started before a member's
// kube-system namespace was created, and 0 otherwise. Such pods cannot be in its data.
func podsOlderThan(v Cluster, m Member) (n int) {
	const clockSkew = time.Minute
	created := m.Facts.Live.Value.KubeSystemCreated
	if created.After(v.Facts.At.Add(clockSkew)) {
		return 0 // the creation time comes from a wrong clock
	}
	for _, h := range v.Facts.Hosts {
		for _, p := range h.Node.Pods.Value {
			if p.Created.IsZero() || !p.Created.Add(clockSkew).Before(created) {
				return 0
			}
			n++
		}
	}
	return n
}

// Reinstalled reports whether the hosts have lost the recorded CA to another, as after
// `kubeadm reset` and `kubeadm init`. A server with an embedded member creates a CA by itself, which
// does not show that anyone wants the new cluster.
func (v Cluster) Reinstalled() bool {
	recorded, cas := v.Facts.Config.Identity, v.Facts.CAs()
	current := recorded.KubeSystemUID == v.Facts.ExpectedIdentity().KubeSystemUID
	return current && !v.Facts.Config.Profile().KeysInData && recorded.CA != "" && len(cas) > 0 && !slices.Contains(cas, recorded.CA)
}

// Replaced returns the members that hold another Kubernetes cluster's data.
func (v Cluster) Replaced() []Member {
	return slices.DeleteFunc(slices.Clone(v.Members), func(m Member) bool { return !m.Replaced })
}

// OfThisCluster reports whether a snapshot's member list shares a name, ID or peer URL with the
// configured members. An empty list matches.
func (v Cluster) OfThisCluster(list []cluster.MemberEntry) bool {
	if len(list) == 0 {
		return true
	}
	known := v.Facts.Config.KnownPeerURLs()
	for _, e := range list {
		for _, m := range v.Members {
			// An ID counts only in a list of several members. Unrelated single-member clusters with
			// default flags all have the same member ID.
			sameID := cluster.Equal(m.ID(), cluster.Is(e.ID)) && len(list) > 1
			if sameID || m.Config.IsListedAs(e) || cluster.SharesURL(e.PeerURLs, known) {
				return true
			}
		}
	}
	return false
}

// MayBeOurs reports whether a stopped member's files can belong to this cluster. Either they have
// its cluster ID, or the ID was lost with the WAL and the db's member list does not rule it out.
func (v Cluster) MayBeOurs(m Member) bool {
	d := m.Facts.Disk
	if !m.HasData() || v.IsForeign(m) || m.Facts.Live.OK {
		return false
	}
	if _, shown := m.ClusterID(); shown {
		return true
	}
	return !d.Value.DB.OK || v.OfThisCluster(d.Value.DB.Value.Members)
}

// HasDBWithoutWAL reports whether a member has a db but has lost the WAL with its cluster ID.
func (v Cluster) HasDBWithoutWAL(m Member) bool {
	_, shown := m.ClusterID()
	return !shown && m.Facts.Disk.Value.DB.OK && v.MayBeOurs(m)
}
