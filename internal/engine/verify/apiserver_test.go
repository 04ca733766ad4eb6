package verify

import (
	"slices"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/test/apiserver"
)

// Host b has a real API server, and the one on host a is down.
func TestIntegrationThroughARealAPIServer(t *testing.T) {
	t.Parallel()
	const dead = "https://127.0.0.1:1"
	s, unit := apiserver.Start(t), cluster.Component{Systemd: "kube-apiserver"}
	cfg := cluster.Config{
		Hosts: []cluster.Host{{Name: "a", Via: cluster.ViaLocal, StateDir: t.TempDir()}, {Name: "b", Via: cluster.ViaLocal, StateDir: t.TempDir()}},
		Kubernetes: cluster.ControlPlane{Nodes: []cluster.Node{
			{Host: "a", API: dead, Kubeconfig: s.Kubeconfig, APIServer: unit}, {Host: "b", API: s.URL, Kubeconfig: s.Kubeconfig, APIServer: unit}}},
		Applications: []cluster.Application{{Name: "shop", Namespace: "default", Selector: "app=shop"}},
	}
	v := verifier{Subject: Subject{Fleet: fleetOf(t, cfg), Plan: plan.Plan{Config: cfg, Expect: plan.Expect{APIServers: []string{s.URL}}}}}
	named := func(all []casefile.Check, name string) casefile.Check {
		if i := slices.IndexFunc(all, func(c casefile.Check) bool { return c.Name == name }); i >= 0 {
			return all[i]
		}
		return casefile.Check{}
	}

	got := v.api(t.Context()) // the plan excludes host a
	wantCheck(t, named(got, "api-ready"), hasPassed, "b")
	wantCheck(t, named(got, "pods"), hasPassed, "0")
	wantCheck(t, named(got, "endpoints"), casefile.Failed, s.URL) // nothing reconciles the endpoints in this test
	if c := named(got, "load-balancer"); c.Name != "" {
		t.Errorf("there is no load balancer: %+v", c)
	}

	v.Plan.Expect.APIServers, v.Plan.Config.Kubernetes.LoadBalancer = []string{dead, s.URL}, s.URL
	got = v.api(t.Context())
	wantCheck(t, named(got, "api-ready"), casefile.Failed, dead)
	wantCheck(t, named(got, "load-balancer"), hasPassed, s.URL)

	wantCheck(t, v.applications(t.Context(), got)[0], casefile.NotApplicable, "salvor workloads apps")
	wantCheck(t, v.applications(t.Context(), nil)[0], casefile.Failed, "matches app=shop")
	if got := v.velero(t.Context(), nil); len(got) > 0 {
		t.Errorf("got %+v without Velero, want no check", got)
	}
	cfg.Kubernetes.Nodes = cfg.Kubernetes.Nodes[:1]
	v.Fleet = fleetOf(t, cfg)
	wantCheck(t, v.applications(t.Context(), nil)[0], casefile.NotKnown, "none of the 1 API server")
	wantCheck(t, named(v.velero(t.Context(), nil), "velero"), casefile.NotApplicable, "cannot list Velero's backups: none of the 1 API server")
	v.Plan.Expect.APIServers = nil
	if got := v.velero(t.Context(), nil); len(got) > 0 {
		t.Errorf("got %+v without Kubernetes, want no check", got)
	}
}
