package diagnose_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/chain"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
)

func TestPodNetworkPassesOnlyIfAnotherNodeHasReachedIt(t *testing.T) {
	// The only DNS pod is on hm1.
	asks := func(member, failure string, nodes ...string) *stories.World {
		w := withPods()
		x := &w.Node(member).Objects.Value.Workloads.Value
		for _, n := range nodes {
			x.OtherPods = append(x.OtherPods, cluster.NodeRequest{Node: n, Address: "10.244.3.7", Error: failure})
		}
		return w
	}
	noPods := func(x *cluster.Workloads) { x.HasPods, x.UsesPodNetwork = false, false }
	single := withPods().EachObjects(func(o *cluster.APIObjects) { o.Nodes.Value = o.Nodes.Value[:1] })
	single.Facts.Config.Members, single.Facts.Config.Hosts = single.Facts.Config.Members[:1], single.Facts.Config.Hosts[:1]
	single.Facts.Config.Kubernetes.Nodes, single.Facts.Hosts = single.Facts.Config.Kubernetes.Nodes[:1], single.Facts.Hosts[:1]
	if _, got := chain.WithUnreached(single.Facts, chain.Of(single.Facts)); len(got) > 0 {
		t.Errorf("a single node: got %v, want none", got)
	}
	ownDNS := withPods()
	for _, m := range []string{"m2", "m3"} {
		ownDNS.Node(m).Objects.Value.Workloads.Value.DNSPods = cluster.Unknown[[]cluster.NodeRequest]("timeout")
	}
	for name, c := range map[string]struct {
		world *stories.World
		want  string
	}{
		"all were reached":             {asks("m1", "", "hm2", "hm3", "worker-1"), ""},
		"a worker was not tried":       {asks("m1", "", "hm2", "hm3"), "worker-1"},
		"only DNS was tried":           {withPods(), "hm2 hm3 worker-1"},
		"only its own node reached it": {ownDNS, "hm1 hm2 hm3 worker-1"},
		"a control plane without pods": {asks("m1", "no route to host", "worker-1").EachWorkloads(noPods), "hm2 hm3 worker-1"},
	} {
		d := diagnose.Diagnose(c.world.Facts)
		if got := strings.Join(d.UnreachedNodes, " "); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
		if d.Scenario != diagnose.Healthy || len(d.Unknown)+len(d.Findings) > 0 || d.AwaitsEvidence(false) || d.Next != "" {
			t.Errorf("%s: got %s, unknown %v, findings %v, next %q; want healthy and nothing else", name, d.Scenario, d.Unknown, d.Findings, d.Next)
		}
		for _, n := range d.Chain {
			l := n.Links[slices.IndexFunc(n.Links, func(l chain.Link) bool { return l.Name == cluster.LinkPodNetwork })]
			if l.State.Passed() == slices.Contains(d.UnreachedNodes, n.Host) {
				t.Errorf("%s: the pod network of %s is %s", name, n.Host, l.State)
			}
			// The agents record that, and the search for a harmful change needs it.
			if !slices.Contains(n.Working(), l.Name) || !chain.AnyWorks([]chain.Node{n}, l.Name) {
				t.Errorf("%s: the pod network of %s does not count as working on the node itself", name, n.Host)
			}
		}
	}
}

func TestUnreachedNoteIsShort(t *testing.T) {
	w := withPods().EachObjects(func(o *cluster.APIObjects) {
		o.Nodes.Value = append(o.Nodes.Value, cluster.NodeState{Name: "down"})
		for i := range 50 {
			o.Nodes.Value = append(o.Nodes.Value, cluster.NodeState{Name: fmt.Sprintf("w%02d", i), Ready: true})
		}
	})
	if got := diagnose.Diagnose(w.Facts).UnreachedNote().String(); !strings.Contains(got, "on hm2, hm3, w00, w01, w02, …") {
		t.Errorf("got %q, want the first five Ready nodes", got)
	}
}
