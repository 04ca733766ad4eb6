package diagnose_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
)

func withPods() *stories.World { return stories.HealthyControlPlane().WithPrograms().WithWorkloads() }

func noSandbox(node string, attempts int) func(*cluster.Workloads) {
	return func(x *cluster.Workloads) {
		x.Sandboxes = []cluster.SandboxFailure{{Node: node, Pod: "shop/web", Error: "no IP addresses available", Attempts: attempts}}
	}
}

func TestHealthyMeansThatPodsWork(t *testing.T) {
	noServices := func(x *cluster.Workloads) { x.ServiceIP.Error, x.DNS.Error = "i/o timeout", "i/o timeout" }
	behindPolicy := func(x *cluster.Workloads) {
		x.HasPolicies, x.DNS.Error, x.DNSPods.Value[0].Error = true, "i/o timeout", "i/o timeout"
	}
	cutOffBehindPolicy := withPods()
	own := &cutOffBehindPolicy.Node("m2").Objects.Value.Workloads.Value
	own.HasPolicies, own.FromPods = true, cluster.NodeRequest{Address: "10.96.0.10", Error: "i/o timeout"}
	replacedNetwork, lostPlugin := withPods(), withPods()
	replacedNetwork.Node("m2").Objects.Value.Workloads.Value.UntriedNetwork = "multus"
	lostPlugin.Node("m2").Objects.Value.Workloads.Value.MissingPlugin = `failed to find plugin "multus" in path [/opt/cni/bin]`
	crashes := func(link cluster.LinkName, node string) func(*cluster.Workloads) {
		return func(x *cluster.Workloads) {
			x.AddOns = []cluster.AddOnPod{{Link: link, Pod: "net/agent-1", Node: node, Failure: "CrashLoopBackOff", Error: "bad subnet"}}
		}
	}
	for name, c := range map[string]struct {
		world *stories.World
		want  diagnose.Scenario
		// says is in the summary.
		says, next string
	}{
		"all links work": {withPods(), diagnose.Healthy, "nothing to recover", ""},
		"DNS crashes":    {withPods().DNSCrashes(), diagnose.Degraded, "Unknown directive 'proxy'", "salvor cluster changes"},
		"no Services":    {withPods().EachWorkloads(noServices), diagnose.Degraded, "Services cannot be reached (10.96.0.1:443", "salvor cluster changes"},
		"a cluster without a proxy and DNS": {withPods().EachWorkloads(noServices).EachWorkloads(func(x *cluster.Workloads) {
			x.DNSService, x.DNSPods = "", cluster.Known[[]cluster.NodeRequest]{}
		}), diagnose.Healthy, "nothing to recover", ""},
		"a control plane that runs no pods": {withPods().EachWorkloads(noServices).EachWorkloads(func(x *cluster.Workloads) {
			x.HasPods, x.UsesPodNetwork, x.DNSPods.Value[0].Error = false, false, "no route to host"
		}), diagnose.Healthy, "nothing to recover", ""},
		"a policy admits only pods to DNS": {withPods().EachWorkloads(behindPolicy).EachWorkloads(func(x *cluster.Workloads) {
			x.FromPods = cluster.NodeRequest{Address: "10.96.0.10"}
		}), diagnose.Healthy, "nothing to recover", ""},
		"a policy may hide that one node's pods are cut off": {cutOffBehindPolicy, diagnose.Unreachable, "", "salvor diagnose --verbose"},
		"a policy may hide that DNS is down":                 {withPods().EachWorkloads(behindPolicy), diagnose.Unreachable, "", "salvor diagnose --verbose"},
		"no pod has used a node's new network":               {replacedNetwork, diagnose.Unreachable, "", "salvor cluster verify --canary"},
		"an idle node lacks a plugin":                        {lostPlugin, diagnose.Degraded, "hm2: pods get no sandbox: failed to find", "salvor cluster changes"},
		"the DNS Service is deleted": {withPods().EachWorkloads(func(x *cluster.Workloads) {
			x.DNSService, x.DNS.Error, x.DNSPods = "", "i/o timeout", cluster.Known[[]cluster.NodeRequest]{}
		}), diagnose.Degraded, "which no Service has", "salvor cluster changes"},
		"no sandbox explains DNS": {withPods().DNSCrashes().EachWorkloads(noSandbox("hm2", 3)), diagnose.Degraded, "hm2: pods get no sandbox", "salvor cluster changes"},
		"an unlisted worker":      {withPods().EachWorkloads(noSandbox("worker-1", 3)), diagnose.Degraded, "worker-1: pods get no sandbox", "salvor recover"},
		"pods on another node cannot be reached": {withPods().EachWorkloads(func(x *cluster.Workloads) { x.DNSPods.Value[0].Error = "no route to host" }),
			diagnose.Degraded, "10.244.1.2 on hm1 cannot be reached", "salvor cluster changes"},
		"only the pods' packets are lost": {withPods().EachWorkloads(func(x *cluster.Workloads) {
			x.FromPods = cluster.NodeRequest{Address: "10.96.0.10", Error: "i/o timeout"}
		}),
			diagnose.Degraded, "the queries of its pods are lost", "salvor cluster changes"},
		"a worker hands out another DNS address": {withPods().EachWorkloads(func(x *cluster.Workloads) {
			x.OtherDNS = []cluster.NodeRequest{{Address: "10.96.0.1", Node: "worker-1", Error: "i/o timeout"}}
		}), diagnose.Degraded, "worker-1: pods are given the DNS server 10.96.0.1", "salvor recover"},
		"a Node is marked as without network": {withPods().EachObjects(func(o *cluster.APIObjects) { o.Nodes.Value[3].NoNetwork = "CalicoIsDown" }),
			diagnose.Degraded, "worker-1: its Node has the condition NetworkUnavailable", "salvor explain pod-networking-failed"},
		"the network's pod crashes": {withPods().EachWorkloads(crashes(cluster.LinkPodNetwork, "hm3")), diagnose.Degraded, "hm3: the pod net/agent-1 is in CrashLoopBackOff: bad subnet", "salvor cluster changes"},
		"a worker's proxy crashes":  {withPods().EachWorkloads(crashes(cluster.LinkServices, "worker-1")), diagnose.Degraded, "worker-1: the pod net/agent-1", "salvor cluster changes"},
		"an aggregated API is down": {withPods().EachObjects(func(o *cluster.APIObjects) { o.Unavailable.Value.Add("v1beta1.metrics.k8s.io") }),
			diagnose.Degraded, "v1beta1.metrics.k8s.io", "salvor explain aggregated-api-down"},
		"the pods cannot be read": {withPods().EachObjects(func(o *cluster.APIObjects) { o.Workloads = cluster.Unknown[cluster.Workloads]("forbidden") }),
			diagnose.Unreachable, "", "salvor diagnose --verbose"},
	} {
		if d := diagnose.Diagnose(c.world.Facts); d.Scenario != c.want || !strings.Contains(d.Summary.String(), c.says) || d.Next != c.next {
			t.Errorf("%s: got %s, %q and next %q; want %s, %q and %q", name, d.Scenario, d.Summary, d.Next, c.want, c.says, c.next)
		}
	}
}

func TestProgramThatKeepsRestartingIsBroken(t *testing.T) {
	for crashes, want := range map[int]diagnose.Scenario{0: diagnose.Healthy, 1: diagnose.Healthy, 2: diagnose.Degraded} {
		w := withPods()
		scheduler := &w.Node("m1").Setup.Value.Programs[5]
		scheduler.Crashes, scheduler.Fatal, scheduler.Errors = crashes, crashes > 0, []string{"invalid profile"}
		d := diagnose.Diagnose(w.Facts)
		if d.Scenario != want || d.AwaitsEvidence(true) != (crashes == 1) || crashes == 2 && !strings.Contains(d.Summary.String(), "kube-scheduler exits: invalid profile") {
			t.Errorf("%d crashes: got %s (%s), awaits evidence: %v; want %s", crashes, d.Scenario, d.Summary, d.AwaitsEvidence(true), want)
		}
	}
}

func TestEvidenceIsAwaitedWhileAPodIsReplaced(t *testing.T) {
	edited := func(ago time.Duration, stopped bool) *stories.World {
		w := withPods().BadManifest("m1")
		api := &w.Node("m2").Setup.Value.Programs[3]
		if api.Changed = w.Facts.At.Add(-ago); stopped {
			api.Since, w.API("m2").Layer = time.Time{}, cluster.LayerNone
		}
		return w
	}
	for name, c := range map[string]struct {
		world *stories.World
		want  bool
	}{
		"the old pod still serves":    {edited(15*time.Second, false), true},
		"the new pod has not started": {edited(15*time.Second, true), true},
		"no pod has come for long":    {edited(time.Hour, true), false},
		"every node has its repair":   {withPods().BadManifest("m1", "m2"), false},
		"a sandbox has failed once":   {withPods().EachWorkloads(noSandbox("hm1", 1)), true},
		"a sandbox keeps failing":     {withPods().EachWorkloads(noSandbox("hm1", 3)), false},
		"space may have been freed": {withPods().EachWorkloads(noSandbox("hm1", 3)).EachWorkloads(func(x *cluster.Workloads) {
			x.Sandboxes[0].Error = "write config.json: no space left on device"
		}), true},
		"the DNS pods say what is bad": {withPods().DNSCrashes(), false},
	} {
		if got := diagnose.Diagnose(c.world.Facts).AwaitsEvidence(true); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

func TestWorkersAreSoughtOnce(t *testing.T) {
	f := withPods().EachWorkloads(noSandbox("worker-1", 3)).Facts
	if got := diagnose.Diagnose(f).WantedWorkers(f); !slices.Equal(got, []string{"worker-1"}) {
		t.Errorf("got %v, want worker-1", got)
	}
	f.WorkersSought = true
	if d := diagnose.Diagnose(f); len(d.WantedWorkers(f)) > 0 || d.Step.Kind == diagnose.StepPlan {
		t.Errorf("after the search: got %v and %+v, want no workers and no plan", d.WantedWorkers(f), d.Step)
	}
}

func TestOnlyTheSameErrorIsNoBetter(t *testing.T) {
	before := diagnose.Diagnose(withPods().BadManifest("m1", "m2").Facts)
	other := withPods().BadManifest("m1", "m2")
	other.Node("m1").Setup.Value.Programs[3].Errors = []string{"unknown flag: --insecure-port"}
	for name, c := range map[string]struct {
		world *stories.World
		want  bool
	}{"the same": {withPods().BadManifest("m1", "m2"), true}, "another error": {other, false}, "one node works": {withPods().BadManifest("m2"), false}, "healthy": {withPods(), false}} {
		if got := diagnose.Diagnose(c.world.Facts).IsNoBetterThan(before); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

func TestOnlyStartingDNSPodsAreAwaitedForLong(t *testing.T) {
	for _, starting := range []bool{false, true} {
		d := diagnose.Diagnose(withPods().DNSCrashes().EachWorkloads(func(x *cluster.Workloads) {
			x.AddOns = []cluster.AddOnPod{{Link: cluster.LinkDNS, Pod: "kube-system/coredns-1", Starting: starting}}
		}).Facts)
		if first, later := d.AwaitsEvidence(false), d.AwaitsEvidence(true); !first || later != starting {
			t.Errorf("a pod is starting: %t: got a second observation: %t, and more: %t", starting, first, later)
		}
	}
}

func TestANodeWhosePodsNobodyReaches(t *testing.T) {
	w := withPods()
	reach := func(from, failure string) diagnose.Diagnosis {
		w.Node(from).Objects.Value.Workloads.Value.OtherPods = []cluster.NodeRequest{{Node: "hm3", Address: "10.244.3.7", Error: failure}}
		return diagnose.Diagnose(w.Facts)
	}
	w.Node("m3").Objects.Value.Workloads.Value.DropsByPolicy = "iptables"
	if d := reach("m1", "i/o timeout"); d.Scenario != diagnose.Degraded || d.Step.Shell != "iptables -P FORWARD ACCEPT" || !slices.Equal(d.Step.Hosts, []string{"hm3"}) {
		t.Errorf("got %s with the step %+v, want the policy of hm3 changed", d.Scenario, d.Step)
	}
	if d := reach("m2", ""); d.Scenario != diagnose.Healthy {
		t.Errorf("another node reaches them: got %s: %s", d.Scenario, d.Summary)
	}
}
