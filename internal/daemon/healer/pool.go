package healer

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/run/action"
	"github.com/salvor-project/salvor/internal/workflow/balancer"
	"github.com/salvor-project/salvor/internal/workflow/notify"
)

// poolFailure is a load balancer change that failed.
type poolFailure struct {
	at time.Time
	on bool
	// unsent is the alert about the failure, until the webhook has accepted it.
	unsent i18n.Text
}

// followPool re-enables replaced hosts on the load balancers once their members are serving, no
// matter how they rejoined. Failed changes are retried once an hour.
func (h *healer) followPool(ctx context.Context) {
	killSwitchSet := slices.ContainsFunc(slices.Collect(maps.Values(h.state.Switches)), func(off string) bool { return off != "" })
	may := !killSwitchSet && slices.Contains(h.cfg.Heal.May, cluster.FollowPool)
	before := len(h.state.Disabled)
	h.state.Disabled = slices.DeleteFunc(h.state.Disabled, func(host string) bool {
		on := !slices.Contains(h.state.Ordered, host)
		due := on
		if last, failed := h.refused[host]; failed && last.on == on {
			due = time.Since(last.at) > time.Hour
		}
		if may && due {
			return h.switchServer(ctx, host, on) && on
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
func (h *healer) switchServer(ctx context.Context, host string, on bool) bool {
	var err error
	n, _ := h.cfg.Node(host)
	for _, name := range h.whole.Balancer.Hosts {
		if balancer, _ := h.whole.Host(name); name != host && !balancer.Gone && n.API != "" {
			err = errors.Join(err, h.switchAt(ctx, name, n, on))
		}
	}
	if err == nil {
		if delete(h.refused, host); on {
			h.alerts.Send(ctx, notify.Critical("heal-recovery", host), i18n.New("heal.pooled", host))
		}
		return true
	}
	r, failed := h.refused[host]
	if !failed || r.on != on {
		r = poolFailure{on: on, unsent: i18n.New("heal.pool", host, err)}
	}
	r.at = time.Now()
	h.refused[host] = r
	h.alertPoolFailure(ctx, host)
	return false
}

func (h *healer) alertPoolFailure(ctx context.Context, host string) {
	if r := h.refused[host]; !r.unsent.IsZero() && h.alerts.Send(ctx, notify.Critical("heal", host), r.unsent) {
		r.unsent = i18n.Text{}
		h.refused[host] = r
	}
}

func (h *healer) switchAt(ctx context.Context, host string, n cluster.Node, on bool) error {
	server, err := balancer.ServerOf(n, true)
	if err != nil {
		return err
	}
	fleet, err := h.w.Fleet(h.whole.Only(func(name string) bool { return name == host }))
	if err != nil {
		return err
	}
	defer fleet.Close()
	_, err = h.w.RunUnattended(ctx, fleet, h.approval(cluster.FollowPool), func(name string) (plan.Plan, error) {
		return plan.SwitchServer(fleet.Config, host, action.SwitchServer{Address: server.Address, On: on}, name)
	}, nil)
	return err
}
