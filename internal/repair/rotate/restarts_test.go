package rotate

import (
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/kube/inventory"
)

func TestCalicoMustHaveANewToken(t *testing.T) {
	prepared := time.Now()
	for name, c := range map[string]struct {
		controller     string
		created, since time.Duration
		needsRestart   bool
	}{
		"an old pod":      {"DaemonSet/calico-node", -time.Hour, 2 * time.Hour, true},
		"a restarted pod": {"DaemonSet/calico-node", time.Hour, 2 * time.Hour, false},
		"a day later":     {"DaemonSet/canal", -time.Hour, 25 * time.Hour, false},
		"another plugin":  {"DaemonSet/cilium", -time.Hour, 2 * time.Hour, false},
	} {
		in := inventory.New()
		in.Pods = []inventory.Pod{{Controller: c.controller}}
		in.Pods[0].Namespace, in.Pods[0].Created = "calico-system", prepared.Add(c.created)
		got := CalicoRestart(in, prepared, prepared.Add(c.since)).String()
		if strings.Contains(got, "-n calico-system rollout restart daemonset/calico-node") != c.needsRestart || !c.needsRestart && got != "" {
			t.Errorf("%s: got %q", name, got)
		}
	}
}
