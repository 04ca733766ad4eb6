package observe

import (
	"context"
	"net/url"
	"slices"
	"strings"
	"sync"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose/chain"
	"github.com/salvor-project/salvor/internal/engine/observe/local"
	"github.com/salvor-project/salvor/internal/engine/observe/probe"
)

// QuickAsker is an Asker whose host can respond without waiting for API servers that hang.
type QuickAsker interface {
	ObserveQuickly(ctx context.Context, cfg cluster.Config) (cluster.HostFacts, error)
	ObserveAPI(ctx context.Context, cfg cluster.Config) (local.APIFacts, error)
}

// outageWatch collects the hosts' facts as they arrive, until they prove that etcd is down.
type outageWatch struct {
	// down is closed once EtcdDown is true.
	down chan struct{}

	mu     sync.Mutex
	facts  cluster.Facts
	proven bool
}

func newOutageWatch(cfg cluster.Config) *outageWatch {
	return &outageWatch{down: make(chan struct{}), facts: cluster.Facts{Config: cfg}}
}

func (w *outageWatch) add(h cluster.HostFacts) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.proven || len(h.Members) == 0 {
		return
	}
	w.facts.Hosts = append(w.facts.Hosts, h)
	if w.proven = EtcdDown(w.facts); w.proven {
		close(w.down)
	}
}

// observe returns a host's facts. If the host has cut its probes of API servers short, it repeats them
// in full, because a ready API server can be the only sign of a quorum. The provisional results stand
// only if the etcd behind them proves to be down first.
func (w *outageWatch) observe(ctx context.Context, cfg cluster.Config, asker Asker) (cluster.HostFacts, error) {
	quick, ok := asker.(QuickAsker)
	if !ok {
		return asker.Observe(ctx, cfg)
	}
	f, err := quick.ObserveQuickly(ctx, cfg)
	if err != nil {
		return f, err
	}
	w.add(f)
	if !local.HasProvisionalFacts(f.Node) {
		return f, nil
	}
	var down <-chan struct{}
	if usesOnlyMembers(cfg, f) {
		down = w.down
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var full local.APIFacts
	answered := make(chan error, 1)
	go func() {
		var err error
		if full, err = quick.ObserveAPI(ctx, cfg); err != nil { // a second call reconnects
			full, err = quick.ObserveAPI(ctx, cfg)
		}
		answered <- err
	}()
	select {
	case <-down:
	case err = <-answered:
		full.StoreIn(&f.Node)
	}
	if l, _ := chain.OfHost(cfg, f).Broken(); err == nil && l.Name.IsForPods() { // the host did not know that when it looked for a remedy
		return asker.Observe(ctx, cfg)
	}
	return f, err
}

// EtcdDown reports whether no member can be serving: a majority has no process and refuses
// connections, and each of the others is known to have no quorum. A member that was not seen, or
// that runs but does not respond, may be serving.
func EtcdDown(f cluster.Facts) bool {
	stopped := 0
	for _, c := range f.Config.Members {
		h, _ := f.Host(c.Host)
		m, _ := f.Member(c.Name)
		_, anyEtcdRuns := h.Node.Kubernetes.Value.Running.Value["etcd"] // salvor.yaml may be outdated
		if !mayRun(m) && m.Live.Reason == cluster.ReasonRefused && !anyEtcdRuns {
			stopped++
		} else if !lacksQuorum(m) {
			return false
		}
	}
	return stopped > len(f.Config.Members)/2
}

// lacksQuorum reports whether a member has failed a linearizable read, or still waits for its first leader.
func lacksQuorum(m cluster.MemberFacts) bool {
	if !m.Live.OK {
		return m.Metrics.OK && m.Metrics.Value.NeverHadLeader()
	}
	return m.Live.Value.Linearizable.OK && !m.Live.Value.Linearizable.Value
}

// usesOnlyMembers reports whether a host's own API server, if it may be listening, is known to use
// no etcd other than the configured members.
func usesOnlyMembers(cfg cluster.Config, h cluster.HostFacts) bool {
	mayListen := func(a cluster.APIServer) bool {
		return a.Direct && (a.Layer != cluster.LayerNone || probe.IsProvisional(a))
	}
	if cfg.Embedded() || !slices.ContainsFunc(h.Node.APIServers, mayListen) {
		return true
	}
	process := h.Node.Kubernetes.Value.Running.Value[string(cluster.RoleAPIServer)]
	servers, _ := cluster.StaticPod{Command: process.Command}.Flag("etcd-servers")
	for server := range strings.SplitSeq(servers, ",") {
		if !slices.ContainsFunc(cfg.Members, func(m cluster.Member) bool { return leadsTo(server, h.Name, m) }) {
			return false
		}
	}
	return true
}

// leadsTo reports whether the URL server, when used on host, is the client port of a member.
func leadsTo(server, host string, m cluster.Member) bool {
	used, err := url.Parse(server)
	return err == nil && slices.ContainsFunc(m.ClientURLs, func(raw string) bool {
		own, err := url.Parse(raw)
		if isLoopbackURL(server) {
			return err == nil && m.Host == host && own.Port() == used.Port()
		}
		return err == nil && own.Host == used.Host
	})
}
