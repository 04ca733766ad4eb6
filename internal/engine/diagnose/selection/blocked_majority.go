package selection

import (
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// BlockedMajority is a cluster in which a minority has started first, and has different data from the rest. etcd's
// corruption check then stops every other member, so no quorum ever forms.
type BlockedMajority struct {
	// Failed have failed the check, and are enough for a quorum. Running have none.
	Failed, Running []string
}

// FindBlockedMajority reports whether the cluster is in that state.
func FindBlockedMajority(v view.Cluster) (l BlockedMajority, ok bool) {
	if v.QuorumServing || v.QuorumMayBeServing() {
		return l, false
	}
	for _, m := range v.InState(cluster.StateStopped) {
		if v.IsIntactVoter(m) && v.Facts.FailedCorruptionCheck(m.Config) {
			l.Failed = append(l.Failed, m.Config.Name)
		}
	}
	for _, m := range v.InState(cluster.StateStuck, cluster.StateNoQuorum) {
		l.Running = append(l.Running, m.Config.Name)
	}
	return l, len(l.Failed) >= v.Quorum && len(l.Running) > 0
}
