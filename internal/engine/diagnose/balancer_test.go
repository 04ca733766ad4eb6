package diagnose_test

import (
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
)

// Several hosts that reach an unready API server through a load balancer produce one finding, with
// evidence from each.
func TestBalancerIsReportedOnce(t *testing.T) {
	w := stories.HealthyControlPlane()
	for _, n := range []string{"m1", "m2", "m3"} {
		w.Balancer(n).Ready = cluster.Is(cluster.APIHealth{Status: 500, Failed: []string{"etcd"}})
	}
	w.API("m2").Ready = w.Balancer("m2").Ready
	told := 0
	for _, f := range diagnose.Diagnose(w.Facts).Findings {
		if f.Code == rules.BalancerUnready {
			if told++; len(f.Evidence) != 3 {
				t.Errorf("got evidence %q, want 3 lines", f.Evidence)
			}
		}
	}
	if told != 1 {
		t.Errorf("got %d findings, want 1", told)
	}
}

// On a busy cluster one request to /readyz can fail while the next one succeeds.
func TestBalancerIsBlamedOnlyForAServerThatIsNotReady(t *testing.T) {
	failing := cluster.Is(cluster.APIHealth{Status: 500, Failed: []string{"etcd"}})
	for _, c := range []struct {
		name   string
		change func(*stories.World)
		want   bool
	}{
		{"all are ready", func(*stories.World) {}, false},
		{"one refuses connections", func(w *stories.World) { unready(w, "m3") }, false},
		{"one is not ready", func(w *stories.World) { w.API("m3").Ready = failing }, true},
		{"one was not asked", func(w *stories.World) { w.Node("m3").APIServers = nil }, true},
		{"an unknown one answered", func(w *stories.World) { w.Balancer("m1").Certificate.Value.SHA256 = "other" }, true},
	} {
		w := stories.HealthyControlPlane()
		for _, host := range []string{"hm1", "hm2", "hm3"} {
			node := cluster.Node{Host: host, APIServer: cluster.Component{StaticPod: "/etc/kubernetes/manifests/kube-apiserver.yaml"}}
			w.Facts.Config.Kubernetes.Nodes = append(w.Facts.Config.Kubernetes.Nodes, node)
		}
		w.Balancer("m1").Ready = failing
		c.change(w)
		if got := has(diagnose.Diagnose(w.Facts).Findings, rules.BalancerUnready); got != c.want {
			t.Errorf("%s: reported %v, want %v", c.name, got, c.want)
		}
	}
}
