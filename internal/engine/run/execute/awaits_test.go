package execute

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/kube/client"
	"github.com/salvor-project/salvor/internal/kube/typed"
)

// testAwaitAPIWrite checks that an API server that rejects the write by policy still counts as
// working.
func (r realAPI) testAwaitAPIWrite() {
	r.same("without a write", r.do(action.AwaitAPI{}), APIReady{URL: r.server.URL})
	if got := r.do(action.AwaitAPI{Canary: "Case"}).(APIReady); got.Written.IsZero() || got.Note != "" {
		r.Errorf("got %+v, want a write", got)
	}
	r.gone(configMap("kube-system", "salvor-canary-case"))
	r.forbid(configMap("kube-system", "salvor-canary-forbidden"), "{}")
	r.deadWebhook(configMap("kube-system", "salvor-canary-hooked"), "{}")
	for name, why := range map[string]string{"forbidden": "not here", "hooked": "webhook"} {
		if got := r.do(action.AwaitAPI{Canary: name}).(APIReady); !got.Written.IsZero() || !strings.Contains(got.Note, why) {
			r.Errorf("got %+v, want no write and a note with %q", got, why)
		}
	}
	r.localNode().API = "https://" + r.closedPort()
	r.waitsFor(action.AwaitAPI{}, "connection refused")
}

func TestRefusedByPolicy(t *testing.T) {
	for code, want := range map[int]bool{http.StatusUnauthorized: true, http.StatusForbidden: true, http.StatusBadRequest: true,
		http.StatusUnprocessableEntity: true, http.StatusInternalServerError: false, http.StatusServiceUnavailable: false} {
		if got := refusedByPolicy(fmt.Errorf("write: %w", &client.StatusError{Code: code, Message: "etcdserver: no space"})); got != want {
			t.Errorf("status %d: got %v, want %v", code, got, want)
		}
	}
}

func TestAnAPIServerNeedsItsAddressAndAKubeconfig(t *testing.T) {
	for _, n := range []cluster.Node{{API: "https://127.0.0.1:1"}, {Kubeconfig: filepath.Join(t.TempDir(), "admin.conf")}} {
		newTestHost(t, n).refuses(action.AwaitField{}, "has no API server")
	}
	newTestHost(t, cluster.Node{}).refuses(action.AwaitAPI{}, "has no API server")
	newTestHost(t, cluster.Node{API: "https://127.0.0.1:1"}).waitsFor(action.AwaitAPI{}, "connection refused") // its port needs no credential
}

func TestRetry(t *testing.T) {
	for limit, want := range map[time.Duration]int{time.Hour: 2, -time.Second: 1} {
		tries := 0
		err := retry(t.Context(), limit, func(context.Context) error {
			if tries++; tries > 2 {
				t.Fatal("retry continued after a success")
			} else if tries == 1 {
				return errors.New("not yet")
			}
			return nil
		})
		if tries != want || (err == nil) != (want == 2) {
			t.Errorf("within %s: got %d tries and %v, want %d", limit, tries, err, want)
		}
	}
}

func TestEndpointErrorsAndStuckPods(t *testing.T) {
	one := []string{"a"}
	for _, e := range []action.EndpointStatus{{Addresses: one}, {Missing: one}, {Stale: one}} {
		if err := endpointsError(e); (err == nil) != (e.Addresses != nil) {
			t.Errorf("%+v: got %v, want an error only for missing or stale endpoints", e, err)
		}
	}
	if held := StuckPods([]typed.Pod{{ContainersReady: true, Ready: true}, {ContainersReady: true}, {}}); len(held) != 1 {
		t.Errorf("%d pods are stuck, want only the one whose containers are ready", len(held))
	}
}
