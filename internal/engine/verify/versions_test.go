package verify

import (
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
	"github.com/salvor-project/salvor/internal/engine/plan"
)

func TestVersionsAfterADowngrade(t *testing.T) {
	type change = func(*stories.World, *liveMember)
	manifest := func(w *stories.World, _ *liveMember) { w.Upgraded("m2", "1.32.3", "kube-apiserver") }
	running := func(version string, direct bool) change {
		return func(w *stories.World, _ *liveMember) {
			api := &w.Node("m2").APIServers[0]
			api.Version, api.Direct = version, direct
		}
	}
	etcd := func(run cluster.Supervisor) change {
		return func(_ *stories.World, m *liveMember) { m.Run, m.Version = run, "3.6.4" }
	}
	for name, x := range map[string]struct {
		change change
		// fails is a part of the failure's text, or empty if the check passes.
		fails string
	}{
		"as planned":             {running("v1.31.4", true), ""},
		"a newer manifest":       {manifest, "hm2: Kubernetes"},
		"on a host that is gone": {func(w *stories.World, m *liveMember) { manifest(w, m); w.Unreached("m2").GivenUp("m2") }, ""},
		"a newer API server":     {running("v1.32.3", true), "kube-apiserver has version 1.32.3"},
		"behind a load balancer": {running("v1.32.3", false), ""},
		"no reported version":    {running("", true), ""},
		"a newer etcd pod":       {etcd(cluster.Supervisor{StaticPod: "etcd.yaml"}), "etcd has version 3.6.4"},
		"a newer etcd unit":      {etcd(cluster.Supervisor{Systemd: "etcd"}), ""},
	} {
		t.Run(name, func(t *testing.T) {
			w := stories.HealthyControlPlane().WithVersions()
			m := liveMember{cluster.Member{Run: cluster.Supervisor{StaticPod: "etcd.yaml"}}, cluster.LiveMember{Version: "3.5.16"}}
			x.change(w, &m)
			p := plan.Plan{Config: w.Facts.Config, Downgrade: &plan.Downgrade{Version: "1.31.4", Etcd: "3.5.21"}}
			want := casefile.Failed
			if x.fails == "" {
				want = hasPassed
			}
			wantCheck(t, verifier{Subject{Plan: p, Facts: w.Facts}, []liveMember{m}}.versions(t.Context(), nil)[0], want, x.fails)
		})
	}
}

func TestDowngradeOmitsGoneAndResetHosts(t *testing.T) {
	w := stories.HealthyControlPlane().WithVersions()
	w.Unreached("m2").GivenUp("m2")
	*w.Member("m3") = cluster.MemberFacts{Name: "m3", Start: cluster.Is(cluster.NextStart{Reset: true, MissingFiles: []string{"etcd.yaml"}})}
	v := verifier{Subject: Subject{Plan: plan.Plan{Config: w.Facts.Config}, Facts: w.Facts}}
	if got := v.downgradedHosts(); len(got) != 1 || got[0].Name != "hm1" {
		t.Errorf("got %d hosts, want only hm1", len(got))
	}
}
