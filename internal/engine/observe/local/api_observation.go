package local

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/engine/observe/probe"
	"github.com/salvor-project/salvor/internal/kube/client"
)

// APIFacts is the part of a host's facts that has to wait for API servers.
type APIFacts struct {
	Servers    []cluster.APIServer
	Neighbours cluster.Known[[]cluster.Neighbour]
	Objects    cluster.Known[cluster.APIObjects]
	Client     cluster.Known[cluster.ClientCheck]
}

// StoreIn replaces that part of n.
func (f APIFacts) StoreIn(n *cluster.NodeFacts) {
	n.APIServers, n.Neighbours, n.Objects, n.Client = f.Servers, f.Neighbours, f.Objects, f.Client
}

// HasProvisionalFacts reports whether a probe or the object requests were cut short.
func HasProvisionalFacts(n cluster.NodeFacts) bool {
	return slices.ContainsFunc(n.APIServers, probe.IsProvisional) || n.Objects.Reason == cluster.ReasonNotAwaited
}

// ObserveAPI probes the API servers from the local host, with the full timeouts.
func ObserveAPI(ctx context.Context, cfg cluster.Config, host string) APIFacts {
	ctx, cancel := probe.WithEarlierDeadline(ctx)
	defer cancel()
	ctx, stop := context.WithTimeout(ctx, nodeTimeout)
	defer stop()
	h, _ := localHostOf(cfg.ForHost(host), host)
	h = h.readingOnce()
	k := probe.Fact(ctx, func() cluster.Known[cluster.KubernetesFacts] {
		configs, _ := h.kubeconfigs()
		return cluster.Is(cluster.KubernetesFacts{Manifests: cluster.From(h.manifests()), Configs: configs})
	})
	return h.startAPIObservation(ctx, k).full()
}

// apiObservation observes the API servers in the background. Its functions wait for their result, and
// compute it once.
type apiObservation struct {
	// full waits for every probe. provisional does not wait for those that may be waiting for etcd.
	full, provisional func() APIFacts
}

// startAPIObservation starts to probe the API servers, and then to read the objects.
func (h localHost) startAPIObservation(ctx context.Context, k cluster.Known[cluster.KubernetesFacts]) apiObservation {
	targets := h.apiTargets(k)
	if !h.isLive() && !h.probeAPI {
		for i := range targets {
			targets[i].Why, targets[i].WhyText = i18n.Record(i18n.ErrorText(errOffline))
		}
		offline := func() APIFacts { return APIFacts{Servers: targets} }
		return apiObservation{offline, offline}
	}
	probing, cancel := context.WithTimeout(ctx, probe.APITimeout)
	identity := h.probeIdentity()
	pending := map[string]*client.PendingProbe{}
	for _, a := range targets {
		pending[a.URL] = client.StartProbe(probing, a.URL, identity...)
	}
	collect := func(result func(*client.PendingProbe) client.ProbeResult) []cluster.APIServer {
		if len(targets) == 0 {
			return nil
		}
		return probe.InTime(ctx, []cluster.APIServer{{Why: probe.NotFinished}}, func() []cluster.APIServer {
			return wait.Parallel(targets, func(a cluster.APIServer) cluster.APIServer { return h.withProbeResult(a, result(pending[a.URL])) })
		})
	}
	full := sync.OnceValue(func() APIFacts {
		defer cancel()
		return h.apiFacts(ctx, k, collect((*client.PendingProbe).Result))
	})
	go full()
	early := sync.OnceValue(func() APIFacts {
		servers := collect(func(p *client.PendingProbe) client.ProbeResult { return p.Provisional(probing) })
		if slices.ContainsFunc(servers, probe.IsProvisional) {
			return h.apiFacts(ctx, k, servers)
		}
		if objectsLimit(servers, bestServer(servers)) == cachedTimeout {
			return full()
		}
		// For a few seconds after etcd has gone, a server still reports ready while its reads hang.
		if wait.Sleep(probing, cachedTimeout) != nil { // full has canceled probing, so the probes are done
			return full()
		}
		return APIFacts{Servers: servers, Neighbours: h.probedNeighbours(ctx, k), Objects: cluster.WithReason(cluster.ReasonNotAwaited, cluster.From(cluster.APIObjects{}, client.ErrNotAwaited))}
	})
	return apiObservation{full: full, provisional: func() APIFacts {
		if f := early(); probing.Err() == nil {
			return f
		}
		return full() // the probes have ended in the meantime
	}}
}

// apiFacts reads the facts that follow the probes.
func (h localHost) apiFacts(ctx context.Context, k cluster.Known[cluster.KubernetesFacts], servers []cluster.APIServer) APIFacts {
	f := APIFacts{Servers: servers, Neighbours: h.probedNeighbours(ctx, k)}
	var wg sync.WaitGroup
	if n, _ := h.cfg.Node(h.host); n.API != "" && h.observesSetup() {
		limit := objectsLimit(servers, bestServer(servers))
		if bestServer(servers) == "" {
			limit = cachedTimeout
		}
		limited, cancel := context.WithTimeout(ctx, limit)
		defer cancel()
		wg.Go(func() {
			f.Client = probe.Fact(ctx, func() cluster.Known[cluster.ClientCheck] { return h.checkClient(limited) })
		})
	}
	f.Objects = probe.Fact(ctx, func() cluster.Known[cluster.APIObjects] { return h.objects(ctx, k, servers) })
	wg.Wait()
	return f
}

// probedNeighbours reads the kernel's neighbor entries, which are current after the probes.
func (h localHost) probedNeighbours(ctx context.Context, k cluster.Known[cluster.KubernetesFacts]) cluster.Known[[]cluster.Neighbour] {
	if !h.isLive() {
		return cluster.Known[[]cluster.Neighbour]{}
	}
	return probe.Value(ctx, func() ([]cluster.Neighbour, error) { return h.neighbours(k.Value) })
}

// earliest returns the API facts once rest is closed. They are provisional if a probe is still running.
// It waits for the full facts if all local members are serving, or if there is no time to probe again.
func (o apiObservation) earliest(ctx context.Context, members []*memberState, rest <-chan struct{}) APIFacts {
	if allServe(ctx, members) {
		return o.full()
	}
	o.provisional() // prepare them while the other facts are read
	<-rest
	if end, _ := ctx.Deadline(); time.Until(end) < nodeTimeout {
		return o.full()
	}
	return o.provisional()
}
