package chain_test

import (
	"slices"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose/chain"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
)

func TestControllersMustRenewTheirLeases(t *testing.T) {
	for _, c := range []struct {
		age, uptime time.Duration
		want        chain.LinkState
	}{{20, 3600, working}, {45, 10, chain.Unknown}, {45, 40, chain.Broken}, {90, 10, chain.Broken}} {
		w := stories.HealthyControlPlane().WithPrograms()
		objects, h := w.Objects("m1"), w.Facts.Hosts[0]
		objects.Leases.Value[1].Renewed = objects.LeasesAt.Add(-c.age * time.Second)
		h.Node.Setup.Value.Programs[3].Since = h.Reached.Value.Clock.Add(-c.uptime * time.Second)
		if links := chain.OfHost(w.Facts.Config, h).Links; links[len(links)-1].State != c.want {
			t.Errorf("a lease of %d s, with an API server of %d s: got %+v, want %s", c.age, c.uptime, links, c.want)
		}
	}
}

func TestLeasesAreJudgedByTheHoldersClock(t *testing.T) {
	for late, want := range map[string]chain.LinkState{"m1": chain.Broken, "m2": working} {
		w := stories.HealthyControlPlane().WithPrograms()
		w.Facts.Hosts[0].Reached.Value.Hostname = "holder"
		for _, name := range []string{"m1", "m2"} {
			for i := range w.Objects(name).Leases.Value {
				w.Objects(name).Leases.Value[i].Holder = "holder_1234"
			}
		}
		w.Objects(late).LeasesAt = w.Objects(late).LeasesAt.Add(5 * time.Minute)
		if links := chain.Of(w.Facts)[1].Links; links[len(links)-1].State != want {
			t.Errorf("the leases look old on %s: got %+v, want %s", late, links, want)
		}
	}
}

// working is the result of a check that has passed.
var working = chain.Of(stories.HealthyControlPlane().WithPrograms().Facts)[0].Links[0].State

func TestALongLeaseTakesLongerToPassOn(t *testing.T) {
	for age, want := range map[time.Duration]chain.LinkState{150: working, 400: chain.Broken} {
		w := stories.HealthyControlPlane().WithPrograms()
		objects := w.Objects("m1")
		objects.Leases.Value[1].Renewed, objects.Leases.Value[1].Seconds = objects.LeasesAt.Add(-age*time.Second), 137
		if links := chain.OfHost(w.Facts.Config, w.Facts.Hosts[0]).Links; links[len(links)-1].State != want {
			t.Errorf("a lease of %d s: got %+v, want %s", age, links, want)
		}
	}
}

func TestALinkNeedsARequestOrARenewalToPass(t *testing.T) {
	noPort := func(o *cluster.APIObjects) { o.Workloads.Value.ServiceIP = cluster.NodeRequest{} }
	for name, c := range map[string]struct {
		link   cluster.LinkName
		change func(*cluster.APIObjects)
		want   chain.LinkState
	}{
		"a Service that responds":  {cluster.LinkServices, func(*cluster.APIObjects) {}, working},
		"a Service without a port": {cluster.LinkServices, noPort, chain.Unknown},
		"no port, and a proxy that fails": {cluster.LinkServices, func(o *cluster.APIObjects) {
			noPort(o)
			o.Workloads.Value.AddOns = []cluster.AddOnPod{{Link: cluster.LinkServices, Node: o.Nodes.Value[0].Name, Pod: "kube-system/kube-proxy-x", Failure: "CrashLoopBackOff"}}
		}, chain.Broken},
		"a lease without a renewal time": {cluster.LinkControllers, func(o *cluster.APIObjects) { o.Leases.Value[1].Renewed = time.Time{} }, chain.Unknown},
	} {
		w := stories.HealthyControlPlane().WithPrograms().WithWorkloads()
		w.EachObjects(c.change)
		links := chain.Of(w.Facts)[0].Links
		l := links[slices.IndexFunc(links, func(l chain.Link) bool { return l.Name == c.link })]
		if l.State != c.want || l.Why.IsZero() != l.State.Passed() {
			t.Errorf("%s: got %+v, want %s", name, l, c.want)
		}
	}
}
