package chain_test

import (
	"testing"
	"time"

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
