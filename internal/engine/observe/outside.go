package observe

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/observe/probe"
	"github.com/salvor-project/salvor/internal/kube/client"
)


// maxTries limits how many times a load balancer is probed. Each probe may reach another API server.
const maxTries = 5

// Outside probes the load balancer and every configured API server from the coordinator, concurrently
// and one protocol layer at a time. It uses no credentials. A probe that has not finished when ctx is
// done is reported as timed out.
func Outside(ctx context.Context, cfg cluster.Config) []cluster.APIServer {
	var targets []cluster.APIServer
	for _, n := range cfg.Kubernetes.Nodes {
		if n.API != "" && reachable(cfg, n) {
			targets = append(targets, cluster.APIServer{URL: strings.TrimSuffix(n.API, "/"), Direct: true, Named: "salvor.yaml"})
		}
	}
	if u := strings.TrimSuffix(cfg.Kubernetes.LoadBalancer, "/"); u != "" {
		for range min(len(cfg.APIServers())+1, maxTries) {
			targets = append(targets, cluster.APIServer{URL: u, Named: "salvor.yaml"})
		}
	}
	return probeOutside(ctx, targets)
}

// reachable reports whether an API server's address is meaningful on the coordinator. A loopback
// address of a remote host is not.
func reachable(cfg cluster.Config, n cluster.Node) bool {
	return !cfg.IsRemote(n.Host) || !strings.Contains(n.API, "//127.") && !strings.Contains(n.API, "//localhost") && !strings.Contains(n.API, "//[::1]")
}

// OutsideNamed probes, from the coordinator, the addresses that appear only in the hosts' kubeconfigs
// and are not an API server's direct address.
func OutsideNamed(ctx context.Context, f cluster.Facts) []cluster.APIServer {
	seen := map[string]bool{}
	for _, a := range f.Outside {
		seen[a.URL] = true
	}
	for _, h := range f.Hosts {
		for _, a := range h.Node.APIServers {
			if a.Direct {
				seen[a.URL] = true
			}
		}
	}
	var targets []cluster.APIServer
	for _, h := range f.Hosts {
		for _, a := range h.Node.APIServers {
			local := strings.Contains(a.URL, "//127.") || strings.Contains(a.URL, "//localhost") || strings.Contains(a.URL, "//[::1]")
			if !seen[a.URL] && !(local && f.Config.IsRemote(h.Name)) && a.URL != "" {
				seen[a.URL] = true
				targets = append(targets, cluster.APIServer{URL: a.URL, Named: h.Name + ":" + a.Named})
			}
		}
	}
	return probeOutside(ctx, targets)
}

// probeOutside probes all addresses concurrently, and drops duplicate results.
func probeOutside(ctx context.Context, targets []cluster.APIServer) []cluster.APIServer {
	ctx, cancel := context.WithTimeout(ctx, probe.APITimeout)
	defer cancel()
	var wg sync.WaitGroup
	for i, a := range targets {
		wg.Go(func() {
			missed := a
			missed.Why, missed.WhyText, missed.At = probe.NotFinished, i18n.Textf(probe.NotFinished), time.Now().UTC()
			targets[i] = probe.InTime(ctx, missed, func() cluster.APIServer {
				probe.FillAPIServer(&a, client.Probe(ctx, a.URL))
				a.At = time.Now().UTC()
				return a
			})
		})
	}
	wg.Wait()
	var out []cluster.APIServer
	seen := map[string]bool{}
	for _, a := range targets {
		same := fmt.Sprint(a.URL, a.Layer, a.Certificate.Value.SHA256, a.Ready.OK, a.Ready.Value.Status, a.Ready.Value.Failed)
		if !seen[same] {
			seen[same] = true
			out = append(out, a)
		}
	}
	return out
}
