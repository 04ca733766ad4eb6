package healer

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/workflow/balancer"
	"github.com/salvor-project/salvor/internal/workflow/notify"
)

type poolFailure struct {
	at     time.Time
	enable bool
	// unsent is the alert about the failure, until the webhook has accepted it.
	unsent i18n.Text
}

// followPool re-enables replaced hosts on the load balancers once their members are serving, no
// matter how they rejoined. Failed changes are retried once an hour.
func (h *healer) followPool(ctx context.Context) {
	killSwitchSet := slices.ContainsFunc(slices.Collect(maps.Values(h.state.Switches)), func(off string) bool { return off != "" })
	allowed := !killSwitchSet && slices.Contains(h.cfg.Heal.May, cluster.FollowPool)
	before := len(h.state.Disabled)
	h.state.Disabled = slices.DeleteFunc(h.state.Disabled, func(host string) bool {
		enable := !slices.Contains(h.state.Ordered, host) // its replacement is no longer awaited
		due := enable
		if last, failed := h.poolFailures[host]; failed && last.enable == enable {
			due = time.Since(last.at) > time.Hour
		}
		if allowed && due {
			return h.switchServer(ctx, host, enable) && enable // a host leaves the list once it is enabled
		}
		h.alertPoolFailure(ctx, host)
		return false
	})
	if len(h.state.Disabled) < before {
		if err := h.stateDir.Save(h.state); err != nil {
			h.w.Progress.Log.Warn("%v", err)
		}
	}
}

// switchServer enables or disables a host on every load balancer, and reports whether all of them
// succeeded. It sends an alert about those that failed.
func (h *healer) switchServer(ctx context.Context, host string, enable bool) bool {
	var err error
	n, _ := h.cfg.Node(host)
	for _, name := range h.fullConfig.Balancer.Hosts {
		if balancer, _ := h.fullConfig.Host(name); name != host && !balancer.Gone && n.API != "" {
			err = errors.Join(err, h.switchOnBalancer(ctx, name, n, enable))
		}
	}
	if err == nil {
		delete(h.poolFailures, host)
		if enable {
			h.alerts.Send(ctx, notify.Critical("heal-recovery", host), i18n.New("heal.pooled",
				"The load balancer is sending traffic to %s again.", host))
		}
		return true
	}
	r, failed := h.poolFailures[host]
	if !failed || r.enable != enable {
		r = poolFailure{enable: enable, unsent: i18n.New("heal.pool",
			"Could not update the load balancer's pool for %s: %s. `salvor cluster balancer` resets the pool to all API servers.", host, err)}
	}
	r.at = time.Now()
	h.poolFailures[host] = r
	h.alertPoolFailure(ctx, host)
	return false
}

func (h *healer) alertPoolFailure(ctx context.Context, host string) {
	if r := h.poolFailures[host]; !r.unsent.IsZero() && h.alerts.Send(ctx, notify.Critical("heal", host), r.unsent) {
		r.unsent = i18n.Text{}
		h.poolFailures[host] = r
	}
}

// switchOnBalancer enables or disables node n on the load balancer that runs on host.
func (h *healer) switchOnBalancer(ctx context.Context, host string, n cluster.Node, enable bool) error {
	server, err := balancer.ServerOf(n, true)
	if err != nil {
		return err
	}
	fleet, err := h.w.Fleet(h.fullConfig.Only(func(name string) bool { return name == host }))
	if err != nil {
		return err
	}
	defer fleet.Close()
	_, err = h.w.RunUnattended(ctx, fleet, h.approval(cluster.FollowPool), func(name string) (plan.Plan, error) {
		return plan.SwitchServer(fleet.Config, host, action.SwitchServer{Address: server.Address, On: enable}, name)
	}, nil)
	return err
}
