package workflow

import (
	"cmp"
	"context"
	"encoding/json"
	"net"
	"net/url"
	"slices"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/pki"
	"github.com/salvor-project/salvor/internal/config"
	"github.com/salvor-project/salvor/internal/daemon/standby"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/engine/run/action"
	"github.com/salvor-project/salvor/internal/repair/haproxy"
)

// Pools gives the changes after which the load balancer sends to the API servers of a fleet,
// and to no others.
func Pools(ctx context.Context, fleet *rpc.Fleet) (plan.Pools, error) {
	cfg, pools := fleet.Config, plan.Pools{}
	var want []haproxy.Server
	for _, n := range cfg.APIServers() {
		if !slices.Contains(cfg.Machines(), n.Host) {
			continue
		}
		server, err := serverOf(n, cfg.Distant(n.Host))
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
		now, err := poolOn(ctx, h, cfg)
		if err != nil {
			return nil, i18n.Errorf("read the load balancer's pool: %w", err)
		}
		if next := haproxy.For(now.Servers, want); !slices.Equal(now.Servers, next) {
			pools[h.Name] = action.SetPool{From: now.Servers, To: next}
		}
	}
	return pools, nil
}

// serverOf gives a node's API server as a pool has it; distant tells that loopback does not lead there.
func serverOf(n cluster.Node, distant bool) (haproxy.Server, error) {
	u, err := url.Parse(n.API)
	if err != nil || u.Host == "" || distant && (u.Hostname() == "localhost" || net.ParseIP(u.Hostname()).IsLoopback()) {
		return haproxy.Server{}, i18n.Errorf("the api of %s in salvor.yaml, %q, is no address that another machine reaches", n.Host, n.API)
	}
	return haproxy.Server{Name: n.Host, Address: net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), "443"))}, nil
}

func poolOn(ctx context.Context, h *rpc.Host, cfg cluster.Config) (found action.Pool, err error) {
	_, raw, err := h.Done(ctx, cfg, "", action.SetPool{})
	err = cmp.Or(err, json.Unmarshal(raw, &found))
	return found, err
}

// ownWayBack refuses the rollback of plans that have another.
func ownWayBack(ctx context.Context, fleet *rpc.Fleet, p plan.Plan) error {
	refuse := func(hint string) error {
		return i18n.WithHint(i18n.Errorf("case %s %w", p.Case, plan.ErrNoWayBack), "%s", hint)
	}
	if back := p.Task.WayBack(); back != "" {
		return refuse(back)
	}
	if !p.TakesOver() {
		return nil
	}
	sent := refuse("the nodes would see the standby's own data, and end their pods; first send them elsewhere: `salvor balancer --force --config " + p.Config.Standby.Of + "`")
	first, err := config.Load(backup.Expand(p.Config.Standby.Of))
	if err != nil {
		return err
	}
	if _, silent := pki.Served(ctx, first.Kubernetes.LoadBalancer, ""); silent == nil {
		if state, _ := standby.FolderOf(p.Config.Own(), first.Cluster).Read(); state.Backup == "" || !state.Fenced.IsZero() {
			return sent // the first one is fenced, so that is the standby
		}
	}
	for _, s := range p.Steps {
		if a, is := s.Action.(action.SetPool); is {
			h, _ := fleet.Host(s.Host) // the plan was checked
			now, err := poolOn(ctx, h, p.Config)
			if err != nil || slices.ContainsFunc(haproxy.Addresses(now.Servers), func(at string) bool { return slices.Contains(haproxy.Addresses(a.To), at) }) {
				return cmp.Or(err, sent)
			}
		}
	}
	return nil
}
