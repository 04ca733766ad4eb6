package action

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/cluster"
	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/recreate"
	"github.com/salvor-project/salvor/test/apiserver"
)

// TestWhatIsAwaitedOfAnAPIServer: a write, its nodes and endpoints, its load balancer.
func TestWhatIsAwaitedOfAnAPIServer(t *testing.T) {
	t.Parallel()
	s := apiserver.Start(t)
	m := machineOf(t, cluster.Node{API: s.URL, Kubeconfig: s.Kubeconfig})
	for _, canary := range []string{"", "case"} {
		if got := m.do(AwaitAPI{Canary: canary}).(APIServed); got.Written.IsZero() != (canary == "") {
			t.Errorf("with the canary %q: %+v", canary, got)
		}
	}
	m.balances(s.URL)

	work := recreate.Work{From: t.TempDir(), Aside: filepath.Join(t.TempDir(), "aside")}
	m.is(MakeObjects{recreate.Work{From: work.From + "-absent", Aside: work.Aside}}, No)
	m.once(MakeObjects{work})
	m.is(MakeObjects{recreate.Work{From: t.TempDir(), Aside: work.Aside}}, No)
	m.do(TakeObjectsBack{work})
	m.is(TakeObjectsBack{work}, Yes)

	r, now := &realAPI{T: t, Client: s.Client(t)}, time.Now()
	r.node("ready", "True", now, now.Add(time.Hour))
	r.node("silent", "True", now, now.Add(-time.Hour))
	r.node("broken-before", "False", now.Add(-time.Hour), now)
	if _, err := (AwaitNodes{Nodes: []string{"ready"}}).do(t.Context(), m.env, func(int64, int64, string) { t.Fatal("a ready node is waited for") }); err != nil {
		t.Fatal(err)
	}
	m.waits(AwaitNodes{Nodes: []string{"ready", "silent"}})
	m.waits(AwaitNodes{Nodes: []string{"ready", "broken-before"}})
	m.waits(AwaitNodes{Nodes: []string{"ready"}, APIServers: 1})
	m.waits(AwaitNodes{Nodes: []string{"ready"}, URLs: []string{s.URL}})
}

// balances takes an API server's own address for a load balancer that leads only there.
func (m machine) balances(api string) {
	m.Helper()
	if got := m.do(AwaitBalancer{URL: api, APIServers: []string{api}}); got != (Balanced{Seen: 1, Of: 1}) {
		m.Fatalf("it leads to the only API server: %+v", got)
	}
	other := httptest.NewTLSServer(http.NotFoundHandler())
	defer other.Close()
	if got, err := m.env.balance(m.Context(), AwaitBalancer{URL: api, APIServers: []string{api, other.URL}}, 0); err != nil || !strings.Contains(got.Note, "always to the same") {
		m.Fatalf("it leads to one of two: %+v, %v", got, err)
	}
	if got, err := m.env.balance(m.Context(), AwaitBalancer{URL: other.URL, APIServers: []string{other.URL}}, 0); err == nil {
		m.Fatalf("it leads to what is no API server: %+v", got)
	}
}

func TestAnAPIServerNeedsItsAddressAndAKubeconfig(t *testing.T) {
	for _, n := range []cluster.Node{{API: "https://127.0.0.1:1"}, {Kubeconfig: filepath.Join(t.TempDir(), "admin.conf")}} {
		machineOf(t, n).refuses(AwaitAPI{}, "names no API server")
	}
}

func TestTriesEndWithASuccessOrWithTheirTime(t *testing.T) {
	for limit, want := range map[time.Duration]int{time.Hour: 2, -time.Second: 1} {
		tries := 0
		err := until(t.Context(), limit, func(context.Context) error {
			if tries++; tries > 2 {
				t.Fatal("it goes on after a success")
			} else if tries == 1 {
				return errors.New("not yet")
			}
			return nil
		})
		if tries != want || (err == nil) != (want == 2) {
			t.Errorf("within %s: %d tries, %v", limit, tries, err)
		}
	}
}

func TestWhatIsWrongWithEndpointsAndPods(t *testing.T) {
	one := []string{"a"}
	for _, e := range []JudgedEndpoints{{Addresses: one}, {Missing: one}, {Stale: one}} {
		if err := e.wrong(); (err == nil) != (e.Addresses != nil) {
			t.Errorf("%+v: %v", e, err)
		}
	}
	if held := HeldUp([]kube.Pod{{Well: true, Ready: true}, {Well: true}, {}}); len(held) != 1 {
		t.Errorf("%d are held up, want only the one whose containers are ready", len(held))
	}
}
