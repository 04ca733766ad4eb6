package diagnose

import (
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// answeringWith returns a running member of an etcd cluster, with a kube-system UID.
func answeringWith(id cluster.ID, uid string, hasQuorum bool) (m memberView) {
	m.facts.Process = cluster.Is(cluster.ProcessFacts{Running: true})
	m.facts.Live = cluster.Is(cluster.LiveMember{ClusterID: id, KubeSystemUID: cluster.Is(uid), Linearizable: cluster.Is(hasQuorum)})
	return m
}

func TestPeersOfAnEmptyClusterAreReplacedToo(t *testing.T) {
	var stopped memberView
	stopped.facts.Disk = cluster.Is(cluster.DataDir{ClusterID: cluster.Is(cluster.ID(1))})
	for name, c := range map[string]struct {
		member   memberView
		replaced bool
	}{
		"catching up":            {answeringWith(1, "", false), true},
		"stopped":                {stopped, false},
		"with the expected data": {answeringWith(1, "original", false), false},
		"in another cluster":     {answeringWith(2, "", false), false},
		"serving the real one":   {answeringWith(2, "original", true), false},
	} {
		v := view{lineage: cluster.Is(cluster.ID(1)), members: []memberView{answeringWith(1, "", true), answeringWith(1, "", false), c.member}}
		v.facts.Config.Identity.KubeSystemUID = "original"
		v.markReplaced()
		if peer, got := v.members[1].replaced, v.members[2].replaced; !peer || got != c.replaced {
			t.Errorf("%s: replaced is %t, want %t; for the other peer it is %t", name, got, c.replaced, peer)
		}
	}
}

func TestOldReplacementMayCountUnlessItIsAnIncompleteCopy(t *testing.T) {
	for uid, want := range map[string]bool{"": false, "another": true} {
		m := answeringWith(1, uid, true)
		m.replaced, m.facts.Live.Value.Revision = true, cluster.YoungClusterLimit
		if got := (view{quorumServing: true, members: []memberView{m}}).replacementMayBeWanted(); got != want {
			t.Errorf("UID %q: got %t, want %t", uid, got, want)
		}
	}
}

func TestMemberOfAnotherClusterIsNoReference(t *testing.T) {
	v := view{lineage: cluster.Is(cluster.ID(1)), members: []memberView{answeringWith(2, "", true), answeringWith(1, "", true)}}
	if got := v.referenceMembers(); len(got) != 1 || !v.sameLineage(got[0]) {
		t.Errorf("got %d members, want only the one of cluster 1", len(got))
	}
}
