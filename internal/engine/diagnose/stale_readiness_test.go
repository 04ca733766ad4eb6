package diagnose_test

import (
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
)

func TestAPIServerStillReadyAfterAllDataIsLost(t *testing.T) {
	const members = "https://m1:2379,https://m2:2379,https://m3:2379"
	for name, c := range map[string]struct {
		servers string
		running bool
		want    diagnose.Scenario
	}{
		"its members have crashed":    {members, false, diagnose.AllLost},
		"one still runs":              {members, true, diagnose.Unreachable},
		"it also uses another server": {members + ",https://other:2379", false, diagnose.Unreachable},
		"its servers are unknown":     {"", false, diagnose.Unreachable},
	} {
		w := stories.HealthyControlPlane().Gone("m1", "m2", "m3")
		if c.running {
			w.Member("m2").Process.Value.Running = true
			w.Member("m2").Live = cluster.WithReason(cluster.ReasonSilent, w.Member("m2").Live)
		}
		node := &w.Facts.Hosts[0].Node
		node.APIServers = stories.HealthyControlPlane().Facts.Hosts[0].Node.APIServers
		node.Kubernetes.Value.Running = cluster.Is(map[string]cluster.ProcessInfo{
			"kube-apiserver": {Command: []string{"kube-apiserver", "--etcd-servers=" + c.servers}},
		})
		d := diagnose.Diagnose(w.Facts)
		if d.Scenario != c.want {
			t.Errorf("%s: got %s, want %s: %s", name, d.Scenario, c.want, d.Summary)
		}
		if want := "m1, m2, m3"; d.Scenario == diagnose.Unreachable && d.Summary.Args[0] != want {
			t.Errorf("%s: got the summary %q, want it to name %s", name, d.Summary, want)
		}
	}
}
