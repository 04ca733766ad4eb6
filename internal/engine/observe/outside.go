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
// done is reported as timed out. Once etcdDown is closed, it stops waiting for servers that hang.
func Outside(ctx context.Context, cfg cluster.Config, etcdDown <-chan struct{}) []cluster.APIServer {
	var targets []cluster.APIServer
	for _, n := range cfg.Kubernetes.Nodes {
		remoteLoopback := cfg.IsRemote(n.Host) && isLoopbackURL(n.API)
		if n.API != "" && !remoteLoopback {
			targets = append(targets, cluster.APIServer{URL: strings.TrimSuffix(n.API, "/"), Direct: true, NamedIn: "salvor.yaml"})
		}
	}
	if u := strings.TrimSuffix(cfg.Kubernetes.LoadBalancer, "/"); u != "" {
		for range min(len(cfg.APIServers())+1, maxTries) {
			targets = append(targets, cluster.APIServer{URL: u, NamedIn: "salvor.yaml"})
		}
	}
	return probeOutside(ctx, targets, etcdDown)
}

// isLoopbackURL reports whether a URL leads to the host that uses it. The coordinator cannot probe such
// an address of a remote host.
func isLoopbackURL(url string) bool {
	return strings.Contains(url, "//127.") || strings.Contains(url, "//localhost") || strings.Contains(url, "//[::1]")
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
			remoteLoopback := f.Config.IsRemote(h.Name) && isLoopbackURL(a.URL)
			if a.URL != "" && !seen[a.URL] && !remoteLoopback {
				seen[a.URL] = true
				targets = append(targets, cluster.APIServer{URL: a.URL, NamedIn: h.Name + ":" + a.NamedIn})
			}
		}
	}
	etcdDown := make(chan struct{})
	if EtcdDown(f) {
		close(etcdDown)
	}
	return probeOutside(ctx, targets, etcdDown)
}

// probeOutside probes all addresses concurrently, and drops duplicate results.
func probeOutside(ctx context.Context, targets []cluster.APIServer, etcdDown <-chan struct{}) []cluster.APIServer {
	ctx, cancel := context.WithTimeout(ctx, probe.APITimeout)
	defer cancel()
	var wg sync.WaitGroup
	for i, a := range targets {
		wg.Go(func() {
			timedOut := a
			timedOut.Why, timedOut.WhyText, timedOut.At = probe.NotFinished, i18n.Textf(probe.NotFinished), time.Now().UTC()
			targets[i] = probe.InTime(ctx, timedOut, func() cluster.APIServer {
				pending := client.StartProbe(ctx, a.URL)
				select {
				case <-pending.Done():
					probe.FillAPIServer(&a, pending.Result())
				case <-etcdDown:
					probe.FillAPIServer(&a, pending.Provisional(ctx))
				}
				a.At = time.Now().UTC()
				return a
			})
		})
	}
	wg.Wait()
	var out []cluster.APIServer
	seen := map[string]bool{}
	for _, a := range targets {
		key := fmt.Sprint(a.URL, a.Layer, a.Certificate.Value.SHA256, a.Ready.OK, a.Ready.Value.Status, a.Ready.Value.Failed)
		if !seen[key] {
			seen[key] = true
			out = append(out, a)
		}
	}
	return out
}
