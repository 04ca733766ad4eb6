package observe

import (
	"context"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/endpoint"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/observe/probe"
)

// goneDialTimeout is how long to wait for a connection to a host that is declared gone.
const goneDialTimeout = 2 * time.Second

// ProbeGoneHosts checks the hosts that the operator has declared gone. If a host's etcd or API server
// accepts connections, the host is not gone, but only unreachable for Salvor.
func ProbeGoneHosts(ctx context.Context, facts *cluster.Facts) {
	var wg sync.WaitGroup
	for i := range facts.Hosts {
		h := &facts.Hosts[i]
		if own, _ := facts.Config.Host(h.Name); !own.Gone || h.Reached.OK {
			continue
		}
		wg.Go(func() {
			h.StillListening = acceptingAddresses(ctx, EndpointsOn(facts.Config, h.Name))
			if len(h.StillListening) > 0 {
				h.Reached = probe.WithWhy(h.Reached, i18n.Textf("%s; but the host is not gone: %s accepts connections", h.Reached.Explain(), strings.Join(h.StillListening, ", ")))
			}
		})
	}
	wg.Wait()
}

// EndpointsOn lists where the etcd members and the API server of a host listen. It leaves out the
// loopback addresses of a remote host, which would lead to the coordinator itself.
func EndpointsOn(cfg cluster.Config, host string) []endpoint.Endpoint {
	var urls []string
	for _, m := range cfg.Members {
		if m.Host == host {
			urls = append(append(urls, m.ClientURLs...), m.PeerURLs...)
		}
	}
	if n, ok := cfg.Node(host); ok && n.API != "" {
		urls = append(urls, n.API)
	}
	var out []endpoint.Endpoint
	for _, raw := range urls {
		e, err := endpoint.Parse(raw)
		if err == nil && e.Network == "tcp" && !slices.Contains(out, e) && (!net.ParseIP(e.Host).IsLoopback() || !cfg.IsRemote(host)) {
			out = append(out, e)
		}
	}
	return out
}

func acceptingAddresses(ctx context.Context, all []endpoint.Endpoint) []string {
	accepts := make([]bool, len(all))
	var wg sync.WaitGroup
	for i, e := range all {
		wg.Go(func() { accepts[i] = e.Accepts(ctx, goneDialTimeout) })
	}
	wg.Wait()
	var out []string
	for i, e := range all {
		if accepts[i] {
			out = append(out, e.Address)
		}
	}
	return out
}
