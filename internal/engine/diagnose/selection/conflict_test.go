package selection

import (
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

func TestOldReplacementMayCountUnlessItIsAnIncompleteCopy(t *testing.T) {
	for uid, want := range map[string]bool{"": false, "another": true} {
		m := answeringWith(1, uid, true)
		m.Replaced, m.Facts.Live.Value.Revision = true, cluster.YoungClusterLimit
		if got := ReplacementMayBeWanted((view.Cluster{QuorumServing: true, Members: []view.Member{m}})); got != want {
			t.Errorf("UID %q: got %t, want %t", uid, got, want)
		}
	}
}

// answeringWith returns a running member of an etcd cluster, with a kube-system UID.
func answeringWith(id cluster.ID, uid string, hasQuorum bool) (m view.Member) {
	m.Facts.Process = cluster.Is(cluster.ProcessFacts{Running: true})
	m.Facts.Live = cluster.Is(cluster.LiveMember{ClusterID: id, KubeSystemUID: cluster.Is(uid), Linearizable: cluster.Is(hasQuorum)})
	return m
}
