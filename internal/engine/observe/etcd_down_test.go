package observe

import (
	"context"
	"encoding/json"
	"errors"
	"net"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
	"github.com/salvor-project/salvor/internal/engine/observe/local"
	"github.com/salvor-project/salvor/internal/engine/observe/probe"
	"github.com/salvor-project/salvor/internal/kube/client"
	"github.com/salvor-project/salvor/test/wait"
)

// slowAPIHost cuts its probe short. A full probe finds a ready API server, or fails with err.
type slowAPIHost struct {
	Asker
	facts cluster.HostFacts
	delay time.Duration
	err   error
}

func (h slowAPIHost) ObserveQuickly(context.Context, cluster.Config) (cluster.HostFacts, error) {
	return h.facts, nil
}

func (h slowAPIHost) ObserveAPI(ctx context.Context, _ cluster.Config) (local.APIFacts, error) {
	select {
	case <-ctx.Done():
	case <-time.After(h.delay):
	}
	return local.APIFacts{Servers: []cluster.APIServer{{Ready: cluster.Is(cluster.APIHealth{OK: true})}}}, h.err
}

func TestProvisionalProbeStandsOnlyIfEtcdIsDown(t *testing.T) {
	const own = "https://127.0.0.1:2379"
	stopped := cluster.MemberFacts{Process: cluster.Is(cluster.ProcessFacts{}), Live: cluster.Known[cluster.LiveMember]{Reason: cluster.ReasonRefused}}
	unresponsive, listening := stopped, stopped
	unresponsive.Process.Value.Running, listening.Live.Reason = true, cluster.ReasonRejected
	noQuorum := cluster.MemberFacts{Live: cluster.Is(cluster.LiveMember{Linearizable: cluster.Is(false)})}
	serving := cluster.MemberFacts{Live: cluster.Is(cluster.LiveMember{Linearizable: cluster.Is(true)})}
	restarted, hung := unresponsive, unresponsive
	restarted.Metrics, hung.Metrics = cluster.Is(cluster.EtcdMetrics{}), cluster.Is(cluster.EtcdMetrics{HasLeader: true})
	for name, c := range map[string]struct {
		m2, m3  cluster.MemberFacts
		servers string
		stands  bool
		err     error
	}{
		"all are stopped":          {stopped, stopped, own, true, nil},
		"one survives":             {stopped, noQuorum, "https://m2:2379,https://m3:2379", true, nil},
		"one never had a leader":   {stopped, restarted, own, true, nil},
		"one hangs with a leader":  {stopped, hung, own, false, nil},
		"an election":              {noQuorum, noQuorum, own, false, nil},
		"one serves alone":         {stopped, serving, own, false, nil},
		"one does not respond":     {stopped, unresponsive, own, false, nil},
		"one has a hidden process": {stopped, listening, own, false, nil},
		"one was not seen":         {stopped, cluster.MemberFacts{}, own, false, nil},
		"it uses another etcd":     {stopped, stopped, own + ",https://other:2379", false, nil},
		"its etcd is unknown":      {stopped, stopped, "", false, nil},
		"the full probe fails":     {stopped, serving, own, false, net.ErrClosed},
	} {
		f := stories.HealthyControlPlane().Facts
		w := newOutageWatch(f.Config)
		for i, m := range []cluster.MemberFacts{stopped, c.m2, c.m3} {
			m.Name = f.Config.Members[i].Name
			f.Hosts[i].Members, f.Hosts[i].Node = []cluster.MemberFacts{m}, cluster.NodeFacts{}
		}
		w.add(f.Hosts[1])
		w.add(f.Hosts[2])
		host := slowAPIHost{facts: f.Hosts[0], delay: 20 * time.Millisecond, err: c.err}
		if c.stands {
			host.delay = 10 * time.Second
		}
		host.facts.Node.APIServers = []cluster.APIServer{{Direct: true}}
		probe.FillAPIServer(&host.facts.Node.APIServers[0], client.ProbeResult{TCP: true, Provisional: true})
		host.facts.Node.Kubernetes.Value.Running = cluster.Is(map[string]cluster.ProcessInfo{
			"kube-apiserver": {Command: []string{"kube-apiserver", "--etcd-servers=" + c.servers}},
		})
		sent, _ := json.Marshal(host.facts) // the mark must survive the transport
		host.facts = cluster.HostFacts{}
		if err := json.Unmarshal(sent, &host.facts); err != nil {
			t.Fatal(err)
		}
		got, err := w.observe(t.Context(), f.Config, host)
		if a := got.Node.APIServers[0]; !errors.Is(err, c.err) || probe.IsProvisional(a) != c.stands || a.Ready.Value.OK == c.stands {
			t.Errorf("%s: got %+v, %v; want provisional = %t", name, a.Ready, err, c.stands)
		}
	}
}

func TestIntegrationQuorumIsAwaitedUnlessPeersRefuse(t *testing.T) {
	t.Parallel()
	c := newThreeMembers(t)
	await := func(ok func(cluster.LiveMember) bool) (m cluster.MemberFacts) {
		t.Helper()
		for range wait.Attempts() {
			started := time.Now()
			if m = c.observe(); m.Live.OK && ok(m.Live.Value) {
				t.Logf("after %s: %s", time.Since(started), m.Live.Value.Linearizable.Why)
				return m
			}
		}
		t.Fatalf("last status: %+v", m.Live)
		return m
	}
	await(func(l cluster.LiveMember) bool { return l.Linearizable.Value })
	c.kill(0)
	if err := c.procs[1].Process.Signal(syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	cutShort := func(l cluster.LiveMember) bool { return strings.Contains(l.Linearizable.Why, "refuse connections") }
	if m := await(func(l cluster.LiveMember) bool { return l.Leader == 0 }); cutShort(m.Live.Value) {
		t.Error("the read was cut short although a peer is only slow")
	}
	c.kill(1)
	if m := await(cutShort); !slices.Contains(m.Health[0].Ready.Value.Failed, "linearizable_read (no answer)") {
		t.Errorf("health: %+v", m.Health)
	}
	f := cluster.Facts{Config: c.cfg}
	for _, h := range c.cfg.Hosts {
		f.Hosts = append(f.Hosts, local.Observe(t.Context(), c.cfg, h.Name, "test"))
	}
	if !EtcdDown(f) {
		t.Errorf("etcd is not known to be down: %+v", f.Hosts[0].Members[0].Live)
	}
}
