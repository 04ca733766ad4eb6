package plan_test

import (
	"errors"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
	"github.com/salvor-project/salvor/internal/engine/plan"
)

func TestARebuildLeavesNoAPIServerRunning(t *testing.T) {
	w := kubeadm(stories.Serving().NoQuorum("m1").Gone("m2", "m3"))
	cfg, c := &w.Facts.Config, choices()
	want := func(when string, want error) {
		t.Helper()
		if _, err := plan.Build(w.Facts, diagnose.Diagnose(w.Facts), c); !errors.Is(err, want) {
			t.Errorf("%s: got %v, want %v", when, err, want)
		}
	}
	c.UnlistedAPIServers = []plan.UnlistedAPIServer{{Address: "10.0.0.9"}}
	want("a former node of a stacked cluster", nil)
	cfg.Members[0].Run = cluster.Supervisor{Systemd: "etcd"}
	want("an unlisted API server", plan.ErrInsufficientFacts)

	c.UnlistedAPIServers = nil
	cfg.Kubernetes.Nodes[3].API, cfg.Kubernetes.Nodes[3].APIServer.Systemd = "https://10.0.0.9:6443", "kube-apiserver"
	w.Facts.Hosts[3].Reached = cluster.Unknown[cluster.HostInfo]("no route")
	want("an unreachable API server", plan.ErrInsufficientFacts)
	cfg.Hosts[3].Gone = true
	want("one that is gone", nil)
}

func TestAPIServersWithoutACredentialAreRestarted(t *testing.T) {
	w := kubeadm(stories.Serving().Gone("m1", "m2", "m3").Snapshot(70))
	for i, wantHost := range []string{"hm2", "hm3", ""} {
		w.Facts.Config.Kubernetes.Nodes[i].Kubeconfig = ""
		p, host := kubePlan(t, w), ""
		for _, s := range p.Steps {
			if s.Action.Kind() == action.KindAwaitNodes {
				host = s.Host
			}
		}
		if host != wantHost || len(p.Expect.APIServers) != 3 {
			t.Errorf("the nodes are checked on %q and %q are restarted, want %q and three API servers", host, p.Expect.APIServers, wantHost)
		}
	}
}
