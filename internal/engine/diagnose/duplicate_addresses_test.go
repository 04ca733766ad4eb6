package diagnose_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
)

// An address that all hosts have on a device without ARP, as with kube-vip in BGP mode or IPVS, is not
// a duplicate.
func TestSharedAddressWithoutARP(t *testing.T) {
	const address = "10.0.0.100"
	for _, quiet := range []bool{false, true} {
		w := stories.HealthyControlPlane()
		for _, n := range []string{"m1", "m2", "m3"} {
			w.Node(n).Addresses.Value = append(slices.Clone(w.Node(n).Addresses.Value), address)
			if quiet {
				w.Node(n).NoARPAddresses = []string{address}
			}
		}
		d := diagnose.Diagnose(w.Facts)
		if f, found := find(d, rules.AddressOnTwoHosts); found == quiet {
			t.Errorf("quiet = %t: got %s with evidence %v, want a finding only if not quiet", quiet, d.Scenario, f.Evidence)
		}
	}
}

// An address is duplicated if one host has it and others resolve it to an unreachable host's MAC
// address. It is not reported if there is another explanation.
func TestDuplicateAddressOnUnreachableHost(t *testing.T) {
	const (
		address = "10.0.0.100"
		third   = "02:00:00:00:00:03"
	)
	world := func() *stories.World {
		w := stories.HealthyControlPlane()
		w.Facts.Config.Hosts[2].Address = "root@10.0.0.3"
		for i, n := range []string{"m1", "m2"} { // m2 is its holder
			w.Neighbour(n, address).Hardware = third
			w.Facts.Hosts[i].Node.Addresses.Value = append([]string{}, w.Facts.Hosts[i].Node.Addresses.Value...)
		}
		w.Node("m2").Addresses.Value = append(w.Node("m2").Addresses.Value, address)
		w.Facts.Hosts[2] = cluster.HostFacts{Name: "hm3", Reached: cluster.Unknown[cluster.HostInfo]("no route to host")}
		return w
	}
	for name, x := range map[string]struct {
		change func(*stories.World)
		want   rules.Confidence
		says   string
	}{
		"held by both": {func(*stories.World) {}, rules.Likely, "[hm2 hm3]"},
		"an unknown host": {func(w *stories.World) {
			w.Neighbour("m1", "10.0.0.3").Hardware, w.Neighbour("m2", "10.0.0.3").Hardware = "02:00:00:00:00:44", "02:00:00:00:00:44"
		}, rules.Possible, "[hm2 " + third + "]"},
		"an old entry":                         {func(w *stories.World) { w.Neighbour("m1", address).Seconds = 20 }, "", ""},
		"not confirmed":                        {func(w *stories.World) { w.Neighbour("m1", address).Confirmed = false }, "", ""},
		"the holder's own":                     {func(w *stories.World) { w.Neighbour("m1", address).Hardware = "02:00:00:00:00:02" }, "", ""},
		"the holder's second NIC":              {func(w *stories.World) { w.Node("m2").Hardware.Value = append(w.Node("m2").Hardware.Value, third) }, "", ""},
		"the holder's MAC is unknown":          {func(w *stories.World) { w.Node("m2").Hardware = cluster.Unknown[[]string]("no netlink") }, "", ""},
		"proxy ARP":                            {func(w *stories.World) { w.Neighbour("m1", "10.0.0.2").Hardware = third }, "", ""},
		"on another device":                    {func(w *stories.World) { w.Neighbour("m1", address).Device = "eth1" }, "", ""},
		"nobody else has it":                   {func(w *stories.World) { w.Node("m2").Addresses.Value = []string{"10.0.0.2"} }, "", ""},
		"not a client endpoint":                {func(w *stories.World) { w.Neighbour("m1", address).Address = "10.0.0.50" }, "", ""},
		"seen by its holder":                   {func(w *stories.World) { w.Node("m1").Neighbours.Value = nil }, "", ""},
		"the table not read":                   {func(w *stories.World) { w.Node("m1").Neighbours = cluster.Unknown[[]cluster.Neighbour]("denied") }, "", ""},
		"the observer's addresses are unknown": {func(w *stories.World) { w.Node("m1").Addresses = cluster.Unknown[[]string]("denied") }, "", ""},
	} {
		w := world()
		x.change(w)
		f, found := find(diagnose.Diagnose(w.Facts), rules.AddressOnTwoHosts)
		switch {
		case found != (x.want != ""):
			t.Errorf("%s: found = %t with %v, want confidence %q", name, found, f.Evidence, x.want)
		case found && (f.Confidence != x.want || len(f.Against) == 0 || !strings.Contains(f.Text.String(), x.says)):
			t.Errorf("%s: got %s, %q and doubts %q, want %s and %q", name, f.Confidence, f.Text.String(), f.Against, x.want, x.says)
		}
	}
}
