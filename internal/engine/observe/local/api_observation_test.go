package local

import (
	"context"
	"crypto/tls"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/observe/probe"
	"github.com/salvor-project/salvor/internal/kube/client"
	"github.com/salvor-project/salvor/test/wait"
)

// observeNode returns the node's facts after the full probes.
func (h localHost) observeNode(ctx context.Context) cluster.NodeFacts {
	n, awaitAPI := h.readingOnce().startNode(ctx, nil, false)
	awaitAPI().StoreIn(&n)
	return n
}

// observeAPIQuickly returns the result for the host's own API server.
func observeAPIQuickly(t *testing.T, h localHost, budget time.Duration) cluster.APIServer {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), budget)
	defer cancel()
	started := time.Now()
	_, awaitAPI := h.readingOnce().startNode(ctx, nil, true)
	a := awaitAPI().Servers[0]
	t.Logf("after %s: layer %s, %+v", time.Since(started), a.Layer, a.Ready.Value)
	return a
}

func TestProbeIsCutShortOnlyIfItCanBeRepeated(t *testing.T) {
	t.Parallel()
	silent := httptest.NewUnstartedServer(nil)
	defer silent.Close()
	h := localHost{root: t.TempDir(), probeAPI: true}
	h.cfg.Kubernetes.LoadBalancer = "https://" + silent.Listener.Addr().String()
	for budget, want := range map[time.Duration]bool{time.Minute: true, time.Second: false} {
		if a := observeAPIQuickly(t, h, budget); probe.IsProvisional(a) != want || want && a.Layer != cluster.LayerTCP {
			t.Errorf("budget %s: got %+v, want provisional = %t", budget, a, want)
		}
	}
}

func TestObjectsOfStaleReadyServerAreNotAwaited(t *testing.T) {
	t.Parallel()
	h := newFakeHost(t, newCA(t))
	h.probeAPI = true
	s := httptest.NewUnstartedServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if strings.HasPrefix(r.URL.Path, "/api") {
			<-r.Context().Done()
		}
	}))
	files := filepath.Join(h.root, "etc/kubernetes/pki/apiserver")
	pair, err := tls.LoadX509KeyPair(files+".crt", files+".key")
	if err != nil {
		t.Fatal(err)
	}
	s.TLS = &tls.Config{Certificates: []tls.Certificate{pair}}
	s.StartTLS()
	defer s.Close()
	h.kubeconfig("admin", s.URL, h.issue("admin", time.Now().Add(-time.Hour), time.Now().Add(year)))
	k := cluster.Is(cluster.KubernetesFacts{Configs: []cluster.KubeConfig{{Path: "/etc/kubernetes/admin.conf", Server: cluster.Is(s.URL)}}})
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var n cluster.NodeFacts
	if h.startAPIObservation(ctx, k).provisional().StoreIn(&n); !HasProvisionalFacts(n) {
		t.Errorf("got %+v, want provisional facts", n.Objects)
	}
}

func TestIntegrationAPIServerWithoutEtcdIsNotAwaited(t *testing.T) {
	t.Parallel()
	c := newControlPlane(t)
	c.serve()
	c.waitForAPI("readiness", isReady)
	c.kill("etcd")
	await := func(layer string) (a cluster.APIServer) {
		for range wait.Attempts() { // the server limits the rate of its etcd checks, and repeats the last result
			if a = observeAPIQuickly(t, c.localHost, time.Minute); probe.IsProvisional(a) && a.Layer == layer {
				return a
			}
		}
		t.Fatalf("got %+v, want a provisional result at the %s layer", a, layer)
		return a
	}
	if a := await(cluster.LayerHTTP); isReady(a) || a.Version == "" || !a.Certificate.OK || !slices.Equal(a.Ready.Value.Failed, []string{client.EtcdUnanswered}) {
		t.Errorf("got %+v, want everything but the etcd check", a)
	}
	c.serve()
	await(cluster.LayerTCP)
}
