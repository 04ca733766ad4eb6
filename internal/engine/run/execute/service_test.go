package execute

import (
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/host/transport"
	"github.com/salvor-project/salvor/internal/kube/client"
	"github.com/salvor-project/salvor/test/wait"
)

// Nodes that were down before the recovery are distinguished from those that have not come back.
func TestClassifyNodes(t *testing.T) {
	now := time.Now()
	old, fresh := now.Add(-time.Hour), now.Add(-5*time.Second)
	list := []client.Node{
		{Name: "ready", Ready: true, Changed: old, Renewed: fresh},
		{Name: "broken-before", Changed: old, Renewed: old, Why: "NodeStatusUnknown: "},
		{Name: "broken-since", Changed: fresh, Renewed: fresh, Why: "KubeletNotReady: "},
		{Name: "silent", Ready: true, Changed: old, Renewed: old},
		{Name: "mute"},
	}
	begin := now.Add(-10 * time.Minute)
	for want, by := range map[string][2][]string{
		"ready,broken-before,stranger": {{"broken-before has not been Ready since", "stranger is not a node"}, nil},
		"ready,broken-since":           {nil, {"broken-since is not Ready (Kubelet"}},
		"ready,silent,mute":            {nil, {"silent has not renewed", "mute is not Ready"}},
		"broken-before":                {nil, {"broken-before has not been Ready since"}}, // without any Ready node, none is excused
	} {
		j := classifyNodes(list, strings.Split(want, ","), func(string) time.Time { return now.Add(-40 * time.Second) }, begin)
		for i, got := range [][]string{j.Before, j.Missing} {
			if !slices.EqualFunc(got, by[i], strings.HasPrefix) {
				t.Errorf("%s: got %q, want %q", want, got, by[i])
			}
		}
	}
}

// endpoints sets the endpoints of the "kubernetes" Service to these addresses, with the API
// server's port.
func (r realAPI) endpoints(addresses ...string) {
	r.Helper()
	const collection = "/apis/discovery.k8s.io/v1/namespaces/default/endpointslices"
	r.send(http.MethodDelete, collection, "{}")
	r.send(http.MethodPost, collection, `{"metadata":{"name":"kubernetes","labels":{"kubernetes.io/service-name":"kubernetes"}},
"addressType":"IPv4","ports":[{"name":"https","port":%s,"protocol":"TCP"}],"endpoints":[{"addresses":["%s"]}]}`, r.port(), strings.Join(addresses, `"]},{"addresses":["`))
}

func (r realAPI) port() string {
	u, err := url.Parse(r.server.URL)
	r.must(err)
	return u.Port()
}

func (r realAPI) service(w action.ServiceWanted) action.Service {
	r.Helper()
	s, err := CheckService(r.Context(), r.env, w)
	r.must(err)
	return s
}

// testService runs its parts in sequence, because there is only one "kubernetes" Service.
func (r realAPI) testService() {
	r.endpoints(ownAddress)
	r.testCheckService()
	r.testAwaitNodes()
	r.testAPIServerStart()
	r.testNotRestarted()
	r.testBrokenEndpoints()
}

// testNotRestarted checks an API server that the plan did not know.
func (r realAPI) testNotRestarted() {
	others := []action.OtherEndpoint{{URL: r.server.URL}}
	for age, want := range map[time.Duration]int{0: 1, 24 * time.Hour: 0} {
		if got := r.env.notRestarted(r.Context(), others, time.Now().Add(-age)); len(got) != want {
			r.Errorf("a rebuild %s ago: got %q, want %d that were not restarted", age, got, want)
		}
	}
	if got := r.service(action.ServiceWanted{Rebuilt: true, Before: time.Now()}).NotRestarted; len(got) != 1 {
		r.Errorf("got %q, want the unexpected endpoint", got)
	}
}

func (r realAPI) testCheckService() {
	now := time.Now()
	r.node("cp-1", "True", now.Add(-time.Hour), now.Add(time.Hour))
	r.node("w-old", "Unknown", now.Add(-time.Hour), now.Add(-time.Hour))
	r.node("w-silent", "True", now.Add(-time.Hour), now.Add(-time.Minute))
	w := action.ServiceWanted{Nodes: []string{"cp-1", "w-old", "w-silent"}, APIServers: []string{r.server.URL}, Balancer: r.relay(r.server.URL), Before: now.Add(-time.Minute)}
	s := r.service(w)
	if n := s.Nodes.Value; !slices.Equal(n.Ready, []string{"cp-1"}) || len(n.Before) != 1 || len(n.Missing) != 1 {
		r.Errorf("nodes: %+v (%s), want one of each kind", n, s.Nodes.Why)
	}
	// The API server advertises a different address than salvor.yaml has, and is recognized by its
	// certificate.
	r.same("endpoints", s.Endpoints.Value, action.EndpointStatus{Addresses: []string{ownAddress}, Others: r.advertised()})
	r.same("balancer", s.Balancer.Value, action.BalancerStatus{Seen: 1, Of: 1})
	w.Balancer = ""
	r.same("without a balancer", r.service(w).Balancer.Why, "no load balancer is configured")

	names, err := r.Names(r.Context(), "/api/v1/nodes")
	if i := slices.IndexFunc(names, func(n client.Name) bool { return n.Name == "cp-1" }); err != nil || i < 0 || time.Since(names[i].Created) > 5*time.Minute {
		r.Errorf("names: %+v, %v", names, err)
	}
	if names, err = r.Names(r.Context(), "/apis/rbac.authorization.k8s.io/v1/roles"); err != nil || len(names) == 0 || !strings.Contains(names[0].Name, "/") {
		r.Errorf("names with namespaces: %+v, %v", names, err)
	}
}

// testAwaitNodes checks that a lease that is renewed during the wait is enough.
func (r realAPI) testAwaitNodes() {
	r.node("w-new", "True", time.Now(), time.Now().Add(-10*time.Second))
	a := action.AwaitNodes{Nodes: []string{"cp-1", "w-new"}, APIServers: 3, URLs: []string{r.server.URL}}
	ctx := wait.Context(r)
	var told []string
	got, err := awaitNodes{a}.do(ctx, r.env, func(p transport.Progress) {
		told = append(told, fmt.Sprint(p.Done, " of ", p.Total))
		r.renew("w-new", time.Now().Add(time.Hour))
	})
	r.must(err)
	r.same("progress", slices.Compact(told), []string{"1 of 2"})
	r.same("result", got, NodesReady{Nodes: a.Nodes, Endpoints: []string{ownAddress}})
	r.do(action.AwaitNodes{Nodes: a.Nodes, APIServers: 1})
	r.waitsFor(action.AwaitNodes{Nodes: a.Nodes, APIServers: 2}, "there are 2 API servers")
	r.waitsFor(action.AwaitNodes{Nodes: []string{"cp-1", "w-silent"}, APIServers: 1}, "w-silent has not renewed")
	for _, all := range []bool{false, true} {
		r.waitsFor(action.AwaitNodes{Nodes: []string{"cp-1", "w-old"}, APIServers: 1, All: all}, "w-old has not been Ready since")
	}
}

func (r realAPI) testBrokenEndpoints() {
	stale, live, dead := []string{lostAddress + ":" + r.port()}, r.server.URL, "https://"+r.closedPort()
	r.endpoints(ownAddress, lostAddress)
	r.same("a stale endpoint", r.service(action.ServiceWanted{APIServers: []string{live}}).Endpoints.Value,
		action.EndpointStatus{Addresses: []string{ownAddress, lostAddress}, Stale: stale, Others: r.advertised()})
	r.waitsFor(action.AwaitNodes{Nodes: []string{"cp-1"}, APIServers: 2}, "that do not respond")
	// The number of endpoints is right, but the addresses are not. Two addresses without a
	// certificate do not match each other. An API server whose address is listed has its endpoint,
	// even if it does not respond.
	r.endpoints(lostAddress)
	r.same("missing endpoints", r.service(action.ServiceWanted{APIServers: []string{live, dead, "https://" + stale[0]}}).Endpoints.Value,
		action.EndpointStatus{Addresses: []string{lostAddress}, Missing: []string{live, dead}, Stale: stale})
	r.waitsFor(action.AwaitNodes{Nodes: []string{"cp-1"}, URLs: []string{live}}, "but none for "+live)
}

func (r realAPI) testAPIServerStart() {
	if got := r.env.apiServerStart(); !got.IsZero() {
		r.Errorf("got %s on a node without an API server, want the zero time", got)
	}
	controlPlane := newTestHost(r.T, cluster.Node{APIServer: cluster.Component{Systemd: "kube-apiserver"}})
	if controlPlane.env.apiServerStart().IsZero() {
		r.Error("got the zero time, want the start of the running API server")
	}
}

func TestOnlyRestartedKubeletsNeedNoNewLease(t *testing.T) {
	begin := time.Now()
	a := action.AwaitNodes{RestartedEarly: []string{"cp"}, KubeletStarts: map[string]time.Time{"restarted": begin.Add(-6 * time.Second), "long ago": begin.Add(-time.Minute)}}
	for _, tc := range []struct {
		node                string
		apiUptime, leaseAge time.Duration
		ready               bool
	}{
		{"cp", 10 * time.Second, 5 * time.Second, true},
		{"cp", 10 * time.Second, 15 * time.Second, false}, // the lease is from the restored data
		{"cp", time.Hour, time.Minute, false},             // a late resume
		{"cp", leaseDuration, 5 * time.Second, false},
		{"worker", 10 * time.Second, 5 * time.Second, false},
		{"worker", 10 * time.Second, 0, true},
		{"restarted", 10 * time.Second, 5 * time.Second, true},
		{"restarted", 10 * time.Second, 7 * time.Second, false}, // the old kubelet has renewed it
		{"long ago", time.Hour, 50 * time.Second, false},
	} {
		list := []client.Node{{Name: tc.node, Ready: true, Renewed: begin.Add(-tc.leaseAge)}}
		got := classifyNodes(list, []string{tc.node}, awaitNodes{a}.renewedSince(begin, begin.Add(-tc.apiUptime)), begin)
		if (len(got.Ready) == 1) != tc.ready {
			t.Errorf("%+v: got %+v", tc, got)
		}
	}
}

// advertised returns the API server's endpoint, which has another address than its URL.
func (r realAPI) advertised() []action.OtherEndpoint {
	return []action.OtherEndpoint{{URL: "https://" + ownAddress + ":" + r.port(), HasKnownCertificate: true}}
}
