package selection

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// FoundIdentity returns the identity of the cluster that the members hold, whether or not it
// is the expected one. It is zero if their data has no kube-system namespace.
func FoundIdentity(f cluster.Facts) (id cluster.RecordedIdentity) {
	if h, _ := f.Host(cluster.ManagedHost); f.Config.Managed != nil {
		if objects, listed := h.Node.Objects.Get(); listed {
			if uid, known := objects.System.Get(); known {
				id.KubeSystemUID = uid
			}
		}
		return id
	}
	v := view.OfMembers(f)
	// Members that serve come first: a stopped one may still hold the cluster that they replaced.
	serving := slices.DeleteFunc(slices.Clone(v.Members), func(m view.Member) bool { return !m.Linearizable() })
	for _, m := range slices.Concat(serving, v.Members) {
		uid, _ := view.DataUID(m)
		agreesWithFirst := id.KubeSystemUID == "" || uid == id.KubeSystemUID
		if v.SameLineage(m) && uid != "" && agreesWithFirst {
			id.KubeSystemUID, id.Revision = uid, max(id.Revision, m.AppliedRevision())
		}
	}
	if cas := f.CAs(); id.KubeSystemUID != "" && len(cas) == 1 {
		id.CA = cas[0]
	}
	return id
}

// HoldsUnexpected reports whether the members' data shows another kube-system UID than the
// expected one.
func HoldsUnexpected(f cluster.Facts) bool {
	found := FoundIdentity(f).KubeSystemUID
	return found != "" && found != f.ExpectedIdentity().KubeSystemUID
}

// QuorumReliesOnOtherData reports whether the cluster serves only with the votes of members that
// hold other data. Replacing those one at a time could copy their data to the new members.
func QuorumReliesOnOtherData(v view.Cluster) bool {
	voters := slices.DeleteFunc(v.Replaced(), func(m view.Member) bool { return !v.IsVoter(m) })
	return v.QuorumServing && v.Voters-len(voters) < v.Quorum
}

// ReplacementMayBeWanted reports whether only the operator can decide to discard the cluster that has
// replaced the expected one: it has so many writes that people may depend on it, it was installed with a
// new CA, it may have been accepted on a vault target that does not respond, or only an untrusted backup
// or a minority of the members speaks against it.
func ReplacementMayBeWanted(v view.Cluster) bool {
	return slices.ContainsFunc(v.Replaced(), func(m view.Member) bool {
		uid, known := view.DataUID(m)
		if known && uid == "" && v.QuorumServing {
			return false // it is an incomplete copy of the cluster that serves
		}
		if v.MayHaveObjects(m) && v.Facts.ExpectedIdentity().Untrusted && !v.PodsPredate(m) {
			return true // the backup may be of an earlier installation
		}
		if inferred := v.Facts.ExpectedIdentity().Member != ""; inferred && uid != "" {
			return len(v.IntactVoters()) < v.Quorum
		}
		return !m.IsYoung() || v.Reinstalled() || v.Facts.ExpectedIdentity().Partial
	})
}

// isOfReplacement reports whether a snapshot was taken of the cluster that has replaced the expected one,
// for example by a cron job that kept running.
func isOfReplacement(v view.Cluster, data cluster.Known[cluster.Hazards]) bool {
	members := v.Replaced()
	objects, read := data.Get()
	if len(members) == 0 || !read {
		return false
	}
	if expected := v.Facts.ExpectedIdentity().KubeSystemUID; expected != "" {
		return objects.System != expected
	}
	return slices.ContainsFunc(members, func(m view.Member) bool {
		uid, _ := view.DataUID(m)
		return objects.System == uid
	})
}

// isUnexpected reports whether a snapshot on a host is of another cluster than the expected one. The vault
// decides that for its own backups, and an operator who has restored other data wants that instead.
func isUnexpected(v view.Cluster, id string, s cluster.SnapshotFacts) bool {
	expected := v.Facts.ExpectedIdentity().KubeSystemUID
	objects, read := s.Hazards.Get()
	uid, known := objects.System, read && objects.System != ""
	if measured, _ := v.Facts.Compared.Measured(id); measured.Revision > 0 {
		uid, known = measured.KubeSystemUID, true
	}
	fromVault := s.Origin.Replayed || cluster.ParseSource(s.Origin.Source).Kind == cluster.SourceVault
	return expected != "" && known && uid != expected && !fromVault && !HoldsUnexpected(v.Facts)
}
