package verify

import (
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
	"github.com/salvor-project/salvor/internal/engine/plan"
)

func TestLinksOfEveryNodeAreVerified(t *testing.T) {
	working := func() *stories.World { return stories.HealthyControlPlane().WithPrograms().WithWorkloads() }
	unbound := working().EachObjects(func(o *cluster.APIObjects) { o.LostBindings = cluster.Is([]cluster.Binding{{Name: "system:coredns"}}) })
	unread := working().EachObjects(func(o *cluster.APIObjects) { o.Workloads = cluster.Unknown[cluster.Workloads]("forbidden") })
	filtered := func() *stories.World {
		return working().EachWorkloads(func(x *cluster.Workloads) { x.HasPolicies, x.DNS.Error = true, "i/o timeout" })
	}
	partly, lost := filtered(), filtered()
	partly.Node("m2").Objects.Value.Workloads.Value.FromPods = cluster.NodeRequest{Address: "10.96.0.10"}
	lost.Node("m1").Objects.Value.Workloads.Value.FromPods = cluster.NodeRequest{Address: "10.96.0.10"}
	lost.Node("m2").Objects.Value.Workloads.Value.FromPods = cluster.NodeRequest{Address: "10.96.0.10", Error: "i/o timeout"}
	for name, c := range map[string]struct {
		world *stories.World
		// links is the result after a repair, and pods that of the pod links after a recovery.
		links, pods casefile.CheckResult
		says        string
		final       bool
	}{
		"all work":                     {working(), hasPassed, hasPassed, "hm1, hm2, hm3", false},
		"an untouched node":            {working().BadManifest("m3"), casefile.Failed, hasPassed, "hm3: kube-apiserver exits", true},
		"DNS":                          {working().DNSCrashes(), casefile.Failed, casefile.Failed, "Unknown directive", false},
		"a deleted binding":            {unbound, casefile.Failed, hasPassed, "system:coredns", true},
		"DNS behind a policy":          {filtered(), hasPassed, casefile.NotApplicable, "hm1, hm2, hm3", false},
		"pods that do not get past it": {lost, casefile.NotKnown, casefile.NotKnown, "hm2: DNS does not work", false},
		"a pod that gets past it":      {partly, hasPassed, hasPassed, "hm1, hm2, hm3", false},
		"no kubelet":                   {stories.HealthyControlPlane(), casefile.NotKnown, casefile.NotApplicable, "no API server", false},
		"pods that are unread":         {unread, casefile.NotKnown, casefile.NotKnown, "pod-network was not seen to work", false},
	} {
		v := verifier{Subject: Subject{Facts: c.world.Facts, Plan: plan.Plan{Config: c.world.Facts.Config}}}
		if got := v.links(t.Context()); got.Result != c.links || got.Final != c.final || !strings.Contains(got.Text.String(), c.says) {
			t.Errorf("%s: got %+v, want %s with %q, final: %v", name, got, c.links, c.says, c.final)
		}
		if got := v.podLinks(); resultOf(got) != c.pods {
			t.Errorf("%s: got the pod links %+v, want %s", name, got, c.pods)
		}
	}
}

func TestUntriedNetworkIsAWarning(t *testing.T) {
	w := stories.HealthyControlPlane().WithPrograms().WithWorkloads()
	for _, name := range []string{"m1", "m3"} {
		w.Node(name).Objects.Value.Workloads.Value.UntriedNetwork = "multus"
	}
	got := verifier{Subject: Subject{Facts: w.Facts, Plan: plan.Plan{Config: w.Facts.Config}}}.allLinks(t.Context(), nil)
	if len(got) != 2 || !got[0].Result.Passed() || got[1].Name != casefile.UntestedNetwork || !strings.Contains(got[1].Text.String(), "hm1, hm3") {
		t.Errorf("got %+v, want a pass and a warning about two nodes", got)
	}
	afterRecovery := verifier{Subject: Subject{Facts: w.Facts}}.podChecks()
	if len(afterRecovery) != 2 || afterRecovery[1].Name != casefile.UntestedNetwork {
		t.Errorf("after a recovery: got %+v, want the warning too", afterRecovery)
	}
}
