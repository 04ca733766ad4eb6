package local

import (
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// TestBestServer checks that a server that reports its readiness is preferred to one that rejects requests.
func TestBestServer(t *testing.T) {
	api := func(url string, direct bool, refused int) cluster.APIServer {
		a := cluster.APIServer{URL: url, Direct: direct, Layer: cluster.LayerHTTP, Refused: refused}
		if refused == 0 {
			a.Ready = cluster.Is(cluster.APIHealth{OK: true})
		}
		return a
	}
	dead := cluster.APIServer{URL: "dead", Direct: true, Layer: cluster.LayerTCP}
	for _, c := range []struct {
		want string
		all  []cluster.APIServer
	}{
		{"", nil},
		{"", []cluster.APIServer{dead}},
		{"busy", []cluster.APIServer{dead, api("busy", true, 429)}},
		{"balancer", []cluster.APIServer{api("busy", true, 429), api("balancer", false, 0)}},
		{"closed", []cluster.APIServer{api("busy", true, 429), api("closed", false, 401)}},
		{"itself", []cluster.APIServer{api("balancer", false, 0), api("itself", true, 0), api("other", true, 0)}},
	} {
		if got := bestServer(c.all); got != c.want {
			t.Errorf("got %q, want %q, from %+v", got, c.want, c.all)
		}
	}
}

// TestShortTimeoutOnlyWithoutEtcd checks that other failed checks do not shorten the timeout.
func TestShortTimeoutOnlyWithoutEtcd(t *testing.T) {
	failing := func(check string) cluster.APIServer {
		return cluster.APIServer{URL: check, Ready: cluster.Is(cluster.APIHealth{Failed: []string{check}})}
	}
	all := []cluster.APIServer{failing("etcd"), failing("informer-sync")}
	if got := objectsLimit(all, "etcd"); got != cachedTimeout {
		t.Errorf("without etcd it gets %s, want %s", got, cachedTimeout)
	}
	if got := objectsLimit(all, "informer-sync"); got != objectsTimeout {
		t.Errorf("with etcd it gets %s, want %s", got, objectsTimeout)
	}
}
