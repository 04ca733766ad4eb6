package diagnose

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
)

// RivalCopy returns a copy of the data that may hold another Kubernetes cluster than
// selection.FoundIdentity: a member's name, or HOST:PATH. While there is one, that identity must not be
// recorded, because it may be of a cluster that has started empty.
func RivalCopy(f cluster.Facts) (name string, found bool) {
	id := selection.FoundIdentity(f)
	if id.KubeSystemUID == "" || f.Config.Managed != nil {
		return "", false
	}
	v, young := view.OfMembers(f), id.Revision < cluster.YoungClusterLimit
	differs := func(uid string) bool { return uid != "" && uid != id.KubeSystemUID }
	for _, m := range v.Members {
		uid, known := view.DataUID(m)
		mayDiffer := young && !known && mayHoldOtherCluster(v, m)
		if differs(uid) || mayDiffer {
			return m.Config.Name, true
		}
	}
	if !young {
		return "", false // the files of a retired cluster say nothing against one that is in use
	}
	for _, h := range f.Hosts {
		for _, s := range h.Snapshots {
			if differs(s.Hazards.Value.System) && v.OfThisCluster(s.DB.Value.Members) {
				return h.Name + ":" + s.Path, true
			}
		}
		for _, c := range h.Copies {
			if differs(c.Hazards.Value.System) && v.OfThisCluster(c.Disk.Value.DB.Value.Members) {
				return h.Name + ":" + c.Path, true
			}
		}
	}
	return "", false
}

// mayHoldOtherCluster reports whether a member has another etcd cluster's data, or is unreachable and
// missing from a running member's list.
func mayHoldOtherCluster(v view.Cluster, m view.Member) bool {
	if m.Reached || v.Facts.IsGone(m.Config.Host) {
		return v.IsForeign(m)
	}
	isMember := func(e cluster.MemberEntry) bool { return cluster.SharesURL(e.PeerURLs, m.Config.PeerURLs) }
	return slices.ContainsFunc(v.Members, func(other view.Member) bool {
		list := other.Facts.Live.Value.Members.Value
		return len(list) > 0 && !slices.ContainsFunc(list, isMember)
	})
}

// IdentityOfCase returns the kube-system UID that later cases can take from a case's facts, or "". It is
// the one that the case observed, unless that is missing or in doubt. It is then the one that the case
// expected, which may be much older.
func IdentityOfCase(f cluster.Facts) string {
	if _, disputed := RivalCopy(f); disputed {
		return f.ExpectedIdentity().KubeSystemUID
	}
	found := selection.FoundIdentity(f).KubeSystemUID
	if found == "" || Diagnose(f).Replaced() {
		return ExpectedUID(f)
	}
	return found
}
