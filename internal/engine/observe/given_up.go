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
)

// listenLimit is how long a connection to a host that was given up may take.
const listenLimit = 2 * time.Second

// Listen holds hosts that were given up against the network: one whose etcd or API
// server accepts connections is cut off from Salvor and not gone.
func Listen(ctx context.Context, facts *cluster.Facts) {
	var wg sync.WaitGroup
	for i := range facts.Hosts {
		h := &facts.Hosts[i]
		if own, _ := facts.Config.Host(h.Name); !own.Gone || h.Reached.OK {
			continue
		}
		wg.Go(func() {
			if h.Heard = accepting(ctx, EndpointsOn(facts.Config, h.Name)); len(h.Heard) > 0 {
				h.Reached.Why += "; yet it is not gone: " + strings.Join(h.Heard, ", ") + " accepts connections"
			}
		})
	}
	wg.Wait()
}

// EndpointsOn lists where the etcd members and the API server of a host listen.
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
		if err == nil && e.Network == "tcp" && !slices.Contains(out, e) && (!net.ParseIP(e.Host).IsLoopback() || !cfg.Distant(host)) {
			out = append(out, e)
		}
	}
	return out
}

// accepting gives the addresses that accept a connection.
func accepting(ctx context.Context, all []endpoint.Endpoint) []string {
	accepts := make([]bool, len(all))
	var wg sync.WaitGroup
	for i, e := range all {
		wg.Go(func() { accepts[i] = e.Accepts(ctx, listenLimit) })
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
