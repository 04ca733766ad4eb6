package verify

import (
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/diagnose/chain"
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

func TestBrokenLinkOutranksAnUnknownOne(t *testing.T) {
	unseen := chain.Node{Host: "a", Links: []chain.Link{{Name: cluster.LinkEtcd}}}
	broken := chain.Node{Host: "b", Links: []chain.Link{{Name: cluster.LinkEtcd, State: chain.Broken}}}
	got, _ := verifier{}.firstFailure("links", []chain.Node{unseen})
	wantCheck(t, got, casefile.NotKnown, "a: etcd was not seen to work")
	got, _ = verifier{}.firstFailure("links", []chain.Node{unseen, broken})
	wantCheck(t, got, casefile.Failed, "b: ")
}

func TestLinkIsFinalIfTheHostKnowsWhatToChange(t *testing.T) {
	edit := func(link cluster.LinkName) cluster.Known[cluster.SetupFacts] {
		return cluster.Is(cluster.SetupFacts{Remedy: cluster.Remedy{Trouble: cluster.Trouble{Link: link}, Edits: []cluster.FileEdit{{}}}})
	}
	restart, unread := edit(cluster.LinkEtcd), edit(cluster.LinkEtcd)
	restart.Value.Remedy.Edits, unread.OK = nil, false
	for name, c := range map[string]struct {
		setup     cluster.Known[cluster.SetupFacts]
		linkError string
		want      bool
	}{
		"a file must change":       {edit(cluster.LinkEtcd), "unknown flag", true},
		"an unread setup":          {unread, "unknown flag", false},
		"an edit for another link": {edit(cluster.LinkDNS), "unknown flag", false},
		"a restart is enough":      {restart, "unknown flag", false},
		"no error from the link":   {edit(cluster.LinkEtcd), "", false},
	} {
		v := verifierAfterRun(action.Wake{}, "{}") // the plan has touched host a, so an exit alone is not final
		v.Facts.Hosts = []cluster.HostFacts{{Name: "a"}}
		v.Facts.Hosts[0].Node.Setup = c.setup
		if got := v.isFinal("a", chain.Link{Name: cluster.LinkEtcd, Error: c.linkError}); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

func TestLeaseThatIsNeitherRenewedNorAbandoned(t *testing.T) {
	const extra = time.Minute // the takeover of a 45-second lease lasts 90 seconds instead of 30
	now := time.Now()
	for _, c := range []struct {
		age     time.Duration
		seconds int32
		want    string
	}{
		{renewDeadline, 15, ""},
		{renewDeadline + 1, 15, "kube-scheduler"},
		{chain.AbandonedLeaseAge, 15, "kube-scheduler"},
		{chain.AbandonedLeaseAge + 1, 15, ""},
		{chain.AbandonedLeaseAge + extra, 45, "kube-scheduler"},
		{chain.AbandonedLeaseAge + extra + 1, 45, ""},
	} {
		lease := cluster.LeaseState{Name: "kube-scheduler", Holder: "x", Renewed: now.Add(-c.age), Seconds: c.seconds}
		var v verifier
		v.Facts.Hosts = make([]cluster.HostFacts, 2) // the first has not read the leases
		v.Facts.Hosts[1].Node.Objects = cluster.Is(cluster.APIObjects{Leases: cluster.Is([]cluster.LeaseState{lease}), LeasesAt: now})
		if got := v.leaseFromBefore(); got != c.want {
			t.Errorf("a %d-second lease renewed %v ago: got %q, want %q", c.seconds, c.age, got, c.want)
		}
	}
}
