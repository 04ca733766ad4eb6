package status

import (
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
)

func TestManagedClusterNeedsAReadyNode(t *testing.T) {
	for want, nodes := range map[string]cluster.Known[[]cluster.NodeState]{
		"ok":      cluster.Is([]cluster.NodeState{{Ready: true}}),
		"problem": cluster.Is([]cluster.NodeState{}),
		"unknown": cluster.Unknown[[]cluster.NodeState]("timeout"),
	} {
		h := cluster.HostFacts{Name: cluster.ManagedHost, Node: cluster.NodeFacts{Objects: cluster.Is(cluster.APIObjects{Nodes: nodes})}}
		if got := checkManagedNodes(cluster.Facts{Hosts: []cluster.HostFacts{h}}); got.State.String() != want {
			t.Errorf("got %+v, want %s", got, want)
		}
	}
}

func TestUnreachedNodesLeaveTheHealthGood(t *testing.T) {
	o := observed(stories.HealthyControlPlane().WithPrograms().WithWorkloads().Facts)
	if got := checkHealth(o); len(o.Diagnosis.UnreachedNodes) == 0 || !got.State.Passed() {
		t.Errorf("got %+v with the unreached nodes %v, want a pass with some", got, o.Diagnosis.UnreachedNodes)
	}
}
