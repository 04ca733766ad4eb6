package diagnose_test

import (
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
)

// One rack loses power, the other members continue, and their disks are lost later. The witness in
// that rack agrees with the survivor, but has missed the same writes.
func TestWitnessMayHaveFailedWithSurvivor(t *testing.T) {
	for name, x := range map[string]struct {
		host   string
		proven bool
	}{
		"beside a second voter of three": {"hm1", true},
		"on a host without a member":     {"monitor", false},
	} {
		w := stories.Serving().Gone("m1", "m2").Dead("m3")
		w.Facts.Config.Hosts = append(w.Facts.Config.Hosts, cluster.Host{Name: "monitor", Via: cluster.ViaLocal})
		w.Facts.Hosts = append(w.Facts.Hosts, cluster.HostFacts{Name: "monitor", Reached: cluster.Is(cluster.HostInfo{Hostname: "monitor", Clock: w.Facts.At})})
		for i, h := range w.Facts.Hosts {
			if h.Name == x.host {
				w.Facts.Hosts[i].Witnesses = []cluster.WitnessFacts{{Path: "/w", Revision: cluster.Is(int64(80)), At: w.Facts.At}}
			}
		}
		if _, c := chosen(w); c.ID != "survivor:m3" || c.Loss.None() != x.proven || (c.Loss.Doubt == nil) != x.proven {
			t.Errorf("%s: %s loses %+v, want proven: %v", name, c.ID, c.Loss, x.proven)
		}
	}
}
