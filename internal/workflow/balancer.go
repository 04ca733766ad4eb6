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

// Pools returns the changes that make the load balancers route to exactly the fleet's API servers.
func Pools(ctx context.Context, fleet *rpc.Fleet) (plan.Pools, error) {
	cfg, pools := fleet.Config, plan.Pools{}
	var want []haproxy.Server
	for _, n := range cfg.APIServers() {
		if !slices.Contains(cfg.ClusterHosts(), n.Host) {
			continue
		}
		server, err := serverOf(n, cfg.IsRemote(n.Host))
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

// serverOf returns the pool entry for a node's API server. If distant is set, loopback addresses
// are rejected.
func serverOf(n cluster.Node, distant bool) (haproxy.Server, error) {
	u, err := url.Parse(n.API)
	if err != nil || u.Host == "" || distant && (u.Hostname() == "localhost" || net.ParseIP(u.Hostname()).IsLoopback()) {
		return haproxy.Server{}, i18n.Errorf("the api of %s in salvor.yaml, %q, is not reachable from other hosts", n.Host, n.API)
	}
	return haproxy.Server{Name: n.Host, Address: net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), "443"))}, nil
}

func poolOn(ctx context.Context, h *rpc.Host, cfg cluster.Config) (found action.Pool, err error) {
	_, raw, err := h.Done(ctx, cfg, "", action.SetPool{})
	err = cmp.Or(err, json.Unmarshal(raw, &found))
	return found, err
}

// refuseRollback returns an error for a plan that must be undone by other means than a rollback.
func refuseRollback(ctx context.Context, fleet *rpc.Fleet, p plan.Plan) error {
	refuse := func(hint i18n.Text) error {
		return i18n.WithHint(i18n.Errorf("case %s %w", p.Case, plan.ErrIrreversible), "%s", hint)
	}
	if advice := p.Task.Advice(); !advice.IsZero() {
		return refuse(advice)
	}
	if !p.TakesOver() {
		return nil
	}
	errRedirected := refuse(i18n.Textf("the nodes would see the standby's own data and terminate their pods; redirect them first: `salvor balancer --force --config %s`", p.Config.Standby.Of))
	primary, err := config.Load(backup.Expand(p.Config.Standby.Of))
	if err != nil {
		return err
	}
	if _, servedErr := pki.Served(ctx, primary.Kubernetes.LoadBalancer, ""); servedErr == nil {
		if state, _ := standby.DirOf(p.Config.LocalHost(), primary.Cluster).Read(); state.Backup == "" || !state.Fenced.IsZero() {
			return errRedirected // the primary is fenced, so it is the standby that responded
		}
	}
	for _, s := range p.Steps {
		if a, is := s.Action.(action.SetPool); is {
			h, _ := fleet.Host(s.Host) // the plan was validated, so the host exists
			now, err := poolOn(ctx, h, p.Config)
			if err != nil || slices.ContainsFunc(haproxy.Addresses(now.Servers), func(at string) bool { return slices.Contains(haproxy.Addresses(a.To), at) }) {
				return cmp.Or(err, errRedirected)
			}
		}
	}
	return nil
}
