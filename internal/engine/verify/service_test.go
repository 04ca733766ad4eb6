package verify

import (
	"slices"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/plan"
)

// A wait step that timed out does not fail verification if its condition holds in the end.
func TestFailedWaitIsCoveredByChecks(t *testing.T) {
	p := plan.Plan{Steps: []plan.Step{
		{ID: "await-api@a", Action: action.AwaitAPI{Canary: "c"}}, {ID: "await-api@b", Action: action.AwaitAPI{}},
		{ID: "await-nodes@a", Action: action.AwaitNodes{}}, {ID: "await-balancer@x", Action: action.AwaitBalancer{}},
		{ID: "restart-kubelet@w", Action: action.RestartKubelet{}}, {ID: "release-component@b", Action: action.EnableComponent{Role: cluster.RoleScheduler}},
		{ID: "restart-kubelet@a", Action: action.RestartKubelet{EndsBypass: true}},
	}}
	all := []string{"api-ready", "nodes", "endpoints", "load-balancer"}
	for _, c := range []struct {
		name   string
		failed []plan.StepID
		passed []string
		want   string
	}{
		{"all is there", []plan.StepID{"await-api@a", "await-nodes@a", "await-balancer@x", "restart-kubelet@w"}, all, ""},
		{"no API server took a write", []plan.StepID{"await-api@a", "await-api@b"}, all, "await-api@a, await-api@b"},
		{"an API server is not ready", []plan.StepID{"await-api@b"}, all[1:], "await-api@b"},
		{"nodes are not back", []plan.StepID{"await-nodes@a", "restart-kubelet@w"}, []string{"api-ready", "endpoints"}, "await-nodes@a, restart-kubelet@w"},
		{"an endpoint is stale", []plan.StepID{"await-nodes@a"}, []string{"nodes"}, "await-nodes@a"},
		{"the load balancer is down", []plan.StepID{"await-balancer@x"}, all[:3], "await-balancer@x"},
		{"a kubelet still bypasses the load balancer", []plan.StepID{"restart-kubelet@a"}, all, "restart-kubelet@a"},
		{"a scheduler does not run", []plan.StepID{"release-component@b"}, all, "release-component@b"},
	} {
		v := verifier{Subject: Subject{Plan: p}}
		for _, s := range p.Steps {
			e := casefile.EventDone
			if slices.Contains(c.failed, s.ID) {
				e = casefile.EventFailed
			}
			v.Journal = append(v.Journal, casefile.Entry{Step: s.ID, Event: e})
		}
		var checks []casefile.Check
		for _, name := range c.passed {
			checks = append(checks, casefile.Check{Name: name, Result: hasPassed})
		}
		got := ""
		for _, x := range v.steps(checks) {
			got += x.Text.String()
		}
		if (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%s: %q, want %q", c.name, got, c.want)
		}
	}
}

// Problems from before the recovery are reported but pass. Anything else that is not back fails.
func TestServiceChecks(t *testing.T) {
	nodes := func(j action.NodeReadiness) casefile.Check { return nodesCheck(action.Service{Nodes: cluster.Is(j)}) }
	ends := func(e action.EndpointStatus) casefile.Check {
		return endpointsCheck(action.Service{Endpoints: cluster.Is(e)})
	}
	lb := func(b action.BalancerStatus) casefile.Check {
		return balancerCheck(action.Service{Balancer: cluster.Is(b)}, "https://lb")
	}
	for _, c := range []struct {
		got  casefile.Check
		want casefile.CheckResult
		says string
	}{
		{nodes(action.NodeReadiness{Ready: []string{"a"}}), hasPassed, "a"},
		{nodes(action.NodeReadiness{Ready: []string{"a"}, Before: []string{"w is not Ready"}}), hasPassed, "w is not Ready"},
		{nodes(action.NodeReadiness{Ready: []string{"a"}, Missing: []string{"b is not Ready"}}), casefile.Failed, "b is not Ready"},
		{nodesCheck(action.Service{Nodes: cluster.Is(action.NodeReadiness{}), DeletedServers: []string{"a"}}), casefile.Failed, "being deleted"},
		{nodesCheck(action.Service{}), casefile.NotKnown, ""},
		{ends(action.EndpointStatus{Addresses: []string{"10.0.0.1"}}), hasPassed, "10.0.0.1"},
		{ends(action.EndpointStatus{Stale: []string{"10.0.0.9:6443"}}), casefile.Failed, "10.0.0.9"},
		{ends(action.EndpointStatus{Missing: []string{"https://b"}}), casefile.Failed, "https://b"},
		{lb(action.BalancerStatus{Seen: 3, Of: 3}), hasPassed, "all 3"},
		{lb(action.BalancerStatus{Seen: 1, Of: 3}), hasPassed, "1 of 3"},
		{lb(action.BalancerStatus{Seen: 1, Of: 3, Floating: true}), hasPassed, "virtual IP"},
		{lb(action.BalancerStatus{EndsTLS: true, Of: 3}), hasPassed, "terminates TLS"},
		{lb(action.BalancerStatus{Seen: 3, Of: 3, EndsTLS: true, Floating: true}), hasPassed, "all 3"},
		{balancerCheck(action.Service{Balancer: cluster.Unknown[action.BalancerStatus]("status 503")}, "https://lb"), casefile.Failed, "503"},
	} {
		if c.got.Result != c.want || !strings.Contains(c.got.Text.String(), c.says) {
			t.Errorf("got %+v, want %s with %q", c.got, c.want, c.says)
		}
	}
}

func TestFailedCheckDoesNotCoverAWait(t *testing.T) {
	checks := []casefile.Check{{Name: "load-balancer", Result: casefile.Failed}}
	if (verifier{}).coveredByChecks(plan.Step{Action: action.AwaitBalancer{}}, nil, checks) {
		t.Error("a failed check covers the wait for the load balancer")
	}
}
