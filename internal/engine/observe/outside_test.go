package observe

import (
	"context"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// TestOutside probes, as the coordinator does, a load balancer that alternates between a ready and an
// unready API server, each API server directly, one that hangs, and an address that appears only in a
// host's kubeconfig.
func TestOutside(t *testing.T) {
	t.Parallel()
	var turn atomic.Int32
	serve := func(ready func() bool) string {
		s := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			switch {
			case r.URL.Path == "/version":
				_, _ = w.Write([]byte(`{"gitVersion":"v1.36.3"}`))
			case ready():
				_, _ = w.Write([]byte("[+]ping ok\n"))
			default:
				w.WriteHeader(http.StatusInternalServerError)
				_, _ = w.Write([]byte("[+]ping ok\n[-]etcd failed: reason withheld\n"))
			}
		}))
		t.Cleanup(s.Close)
		return s.URL
	}
	well, ill := serve(func() bool { return true }), serve(func() bool { return false })
	balancer := serve(func() bool { return turn.Add(1)%4 < 2 })
	silent, err := net.Listen("tcp", "127.0.0.1:0") // the kernel accepts connections, but nothing responds
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	hangs := "https://" + silent.Addr().String()
	cfg := cluster.Config{Kubernetes: cluster.ControlPlane{LoadBalancer: balancer + "/"}}
	for i, u := range []string{well, ill, hangs} {
		name := string(rune('a' + i))
		cfg.Hosts = append(cfg.Hosts, cluster.Host{Name: name, Via: cluster.ViaLocal})
		cfg.Kubernetes.Nodes = append(cfg.Kubernetes.Nodes, cluster.Node{Host: name, API: u, APIServer: cluster.Component{StaticPod: "/m.yaml"}})
	}
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
	defer cancel()
	f := cluster.Facts{Config: cfg, Outside: Outside(ctx, cfg, nil)}
	seen := map[string][]cluster.APIServer{}
	for _, a := range f.Outside {
		seen[a.URL] = append(seen[a.URL], a)
		if a.At.IsZero() {
			t.Errorf("%s: the probe has no time", a.URL)
		}
	}
	if a := seen[well][0]; !a.Direct || a.Layer != cluster.LayerHTTP || !a.Ready.Value.OK || a.Version != "v1.36.3" || !a.Certificate.OK {
		t.Errorf("healthy server: %+v", a)
	}
	if a := seen[ill][0]; a.Ready.Value.OK || strings.Join(a.Ready.Value.Failed, "") != "etcd" {
		t.Errorf("unready server: %+v", a)
	}
	if a := seen[hangs][0]; a.Layer != cluster.LayerTCP || a.Why == "" {
		t.Errorf("hanging server: %+v", a)
	}
	states := map[bool]bool{}
	for _, a := range seen[balancer] {
		states[a.Ready.Value.OK] = true
		if a.Direct || a.Layer != cluster.LayerHTTP {
			t.Errorf("the load balancer: %+v", a)
		}
	}
	if len(states) != 2 {
		t.Errorf("load balancer: got %+v, want both a ready and an unready result", seen[balancer])
	}
	// A probe that had no time reports why it has no result.
	gone, end := context.WithCancel(t.Context())
	end()
	for _, a := range Outside(gone, cfg, nil) {
		if a.Layer == cluster.LayerHTTP || a.Why == "" {
			t.Errorf("without time: %+v", a)
		}
	}
	f.Hosts = []cluster.HostFacts{{Name: "a", Node: cluster.NodeFacts{APIServers: []cluster.APIServer{{URL: ill, Direct: true}, {URL: balancer, NamedIn: "admin.conf"},
		{URL: "https://127.0.0.1:1", NamedIn: "kubelet.conf"}}}}}
	if named := OutsideNamed(t.Context(), f); len(named) != 1 || named[0].Layer != cluster.LayerNone || named[0].NamedIn != "a:kubelet.conf" {
		t.Errorf("address from a kubeconfig: %+v", named)
	}
}
