// Package balancer reads the pools of the load balancers, and works out the changes that route them
// to the API servers.
package balancer

import (
	"cmp"
	"context"
	"encoding/json"
	"net"
	"net/url"
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/repair/haproxy"
)

// Pools returns the changes that make the load balancers route to exactly the fleet's API servers.
func Pools(ctx context.Context, fleet *rpc.Fleet) (plan.Pools, error) {
	cfg, pools := fleet.Config, plan.Pools{}
	var want []haproxy.Server
	for _, n := range cfg.APIServers() {
		if !slices.Contains(cfg.ClusterHosts(), n.Host) {
			continue
		}
		server, err := ServerOf(n, cfg.IsRemote(n.Host))
		if err != nil {
			return nil, err
		}
		want = append(want, server)
	}
	if len(want) == 0 {
		return nil, i18n.Errorf("salvor.yaml has no API server")
	}
	for _, h := range fleet.Hosts() {
		if h.Gone || !slices.Contains(cfg.Balancer.Hosts, h.Name) {
			continue
		}
		current, err := PoolOn(ctx, h, cfg)
		if err != nil {
			return nil, i18n.Errorf("read the load balancer's pool: %w", err)
		}
		if next := haproxy.PoolFor(current.Servers, want); !slices.Equal(current.Servers, next) {
			pools[h.Name] = action.SetPool{From: current.Servers, To: next}
		}
	}
	return pools, nil
}

// ServerOf returns the pool entry for a node's API server. rejectLoopback is for an entry that
// another host will use.
func ServerOf(n cluster.Node, rejectLoopback bool) (haproxy.Server, error) {
	u, err := url.Parse(n.API)
	if err != nil || u.Host == "" || rejectLoopback && (u.Hostname() == "localhost" || net.ParseIP(u.Hostname()).IsLoopback()) {
		return haproxy.Server{}, i18n.Errorf("the api of %s in salvor.yaml, %q, is not reachable from other hosts", n.Host, n.API)
	}
	return haproxy.Server{Name: n.Host, Address: net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), "443"))}, nil
}

// PoolOn reads the pool of the load balancer on a host.
func PoolOn(ctx context.Context, h *rpc.Host, cfg cluster.Config) (found action.Pool, err error) {
	_, raw, err := h.Done(ctx, cfg, "", action.SetPool{}) // checking an empty action returns the current pool
	err = cmp.Or(err, json.Unmarshal(raw, &found))
	return found, err
}
