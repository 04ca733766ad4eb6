package rpc

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/redact"
	"github.com/salvor-project/salvor/internal/base/timelimit"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/engine/observe"
	"github.com/salvor-project/salvor/internal/engine/observe/local"
	"github.com/salvor-project/salvor/internal/host/transport"
)

// Fleet is the set of all hosts in a configuration.
type Fleet struct {
	Config cluster.Config
	hosts  []*Host
	byName map[string]*Host
	locked bool
}

// NewFleet returns a Fleet whose hosts use the transports that dial returns.
func NewFleet(cfg cluster.Config, version string, dial func(cluster.Host) (transport.Transport, error)) (*Fleet, error) {
	f := &Fleet{Config: cfg, byName: map[string]*Host{}}
	for _, h := range cfg.Hosts {
		t, err := dial(h)
		if err != nil {
			return nil, i18n.Errorf("host %s: %w", h.Name, err)
		}
		r := New(h, t, version)
		if cfg.IsReachedAtEndpoint(h) {
			r.atEndpointOf = &cfg
		}
		f.hosts = append(f.hosts, r)
		f.byName[h.Name] = r
	}
	return f, nil
}

// With returns a Fleet that also has the given hosts and their nodes. It shares f's connections.
func (f *Fleet) With(hosts []*Host, nodes []cluster.Node) *Fleet {
	wider := *f
	wider.hosts, wider.byName = slices.Concat(f.hosts, hosts), maps.Clone(f.byName)
	wider.Config.Hosts, wider.Config.Kubernetes.Nodes = slices.Clone(f.Config.Hosts), slices.Concat(f.Config.Kubernetes.Nodes, nodes)
	for _, h := range hosts {
		wider.Config.Hosts, wider.byName[h.Name] = append(wider.Config.Hosts, h.Host), h
	}
	return &wider
}

// Host returns the host with the given name.
func (f *Fleet) Host(name string) (*Host, error) {
	if h, ok := f.byName[name]; ok {
		return h, nil
	}
	return nil, i18n.Errorf("host %q is not in the configuration", name)
}

// Client connects to the named host, unless it is already connected.
func (f *Fleet) Client(ctx context.Context, name string) (*transport.Client, error) {
	h, err := f.Host(name)
	if err != nil {
		return nil, err
	}
	return h.Client(ctx)
}

// Hosts returns all hosts in configuration order.
func (f *Fleet) Hosts() []*Host { return f.hosts }

// Observe gathers the facts of all hosts in parallel, within the timeout. hashes selects the hashes
// to compute.
func (f *Fleet) Observe(ctx context.Context, now time.Time, timeout time.Duration, hashes observe.Hashes) cluster.Facts {
	var targets []observe.Target
	for _, h := range f.hosts {
		targets = append(targets, observe.Target{Host: h.Host, Asker: h})
	}
	ctx = timelimit.Share(ctx)
	timed, cancel := timelimit.WithTimeout(ctx, timeout)
	defer cancel()
	if m := f.Config.Managed; m != nil {
		return cluster.Facts{Format: cluster.FactsFormat, At: now.Round(0), Config: f.Config, Hosts: []cluster.HostFacts{local.ObserveManaged(timed, *m)}}
	}
	var outside []cluster.APIServer
	var wg sync.WaitGroup
	etcdDown := make(chan struct{})
	wg.Go(func() { outside = observe.Outside(timed, f.Config, etcdDown) })
	facts := observe.Gather(ctx, f.Config, targets, now, timeout, hashes)
	if observe.EtcdDown(facts) {
		close(etcdDown)
	}
	wg.Wait()
	facts.Config, facts.Outside = redact.Config(facts.Config), outside
	facts.Outside = append(facts.Outside, observe.OutsideNamed(timed, facts)...)
	observe.ProbeGoneHosts(ctx, &facts)
	return facts
}

// Lock locks all reachable hosts, so that no other Salvor process acts between an observation and the
// plan that is based on it. It fails if another process holds a lock. An unreachable host is not an
// error; its facts will be unknown.
func (f *Fleet) Lock(ctx context.Context, owner transport.Owner) error {
	err := errors.Join(wait.Parallel(f.hosts, func(h *Host) error {
		if err := h.Lock(ctx, owner); errors.Is(err, transport.ErrLocked) {
			return err
		}
		return nil
	})...)
	f.locked = err == nil
	return err
}

// Locked reports whether Lock has locked all reachable hosts.
func (f *Fleet) Locked() bool { return f.locked }

// Close closes all connections in parallel, because each waits for its server to exit.
func (f *Fleet) Close() error {
	return errors.Join(wait.Parallel(f.hosts, (*Host).Close)...)
}

// askEach calls a method on hosts in parallel, and returns the answers by host name.
func askEach[A any](ctx context.Context, hosts []*Host, cfg cluster.Config, method string) map[string]cluster.Known[A] {
	answers := wait.Parallel(hosts, func(h *Host) cluster.Known[A] { return cluster.From(callWith[A](ctx, h, cfg, method, "")) })
	all := map[string]cluster.Known[A]{}
	for i, h := range hosts {
		all[h.Name] = answers[i]
	}
	return all
}
