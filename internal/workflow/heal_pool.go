package workflow

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/cluster"
	"github.com/salvor-project/salvor/internal/plan"
	"github.com/salvor-project/salvor/internal/run/action"
	"github.com/salvor-project/salvor/internal/say"
)

// welcome has the load balancer send to the ordered machines again whose members serve, however
// they have come to. After a failure it tries once an hour.
func (h *healer) welcome(ctx context.Context) {
	thrown := slices.ContainsFunc(slices.Collect(maps.Values(h.state.Switches)), func(off string) bool { return off != "" })
	if len(h.state.Disabled) == 0 || thrown || time.Since(h.poolFailed) < time.Hour || !slices.Contains(h.cfg.Heal.May, cluster.FollowPool) {
		return
	}
	h.state.Disabled = slices.DeleteFunc(h.state.Disabled, func(host string) bool {
		return !slices.Contains(h.state.Ordered, host) && h.switchServer(ctx, host, true)
	})
	if err := h.folder.Keep(h.state); err != nil {
		h.log("%v", err)
	}
}

// switchServer enables or disables a machine on all load balancers that answer, and calls a person
// for the others.
func (h *healer) switchServer(ctx context.Context, host string, on bool) bool {
	var err error
	n, _ := h.cfg.Node(host)
	for _, name := range h.whole.Balancer.Hosts {
		if balancer, _ := h.whole.Host(name); name != host && !balancer.Gone && n.API != "" {
			err = errors.Join(err, h.switchAt(ctx, name, n, on))
		}
	}
	if err != nil && h.poolFailed.IsZero() {
		h.notify(ctx, h.cfg, critical("heal", host), say.New("heal.pool", host, err))
	} else if err == nil && on {
		h.notify(ctx, h.cfg, critical("heal-recovery", host), say.New("heal.pooled", host))
	}
	if h.poolFailed = (time.Time{}); err != nil && on {
		h.poolFailed = time.Now()
	}
	return err == nil
}

func (h *healer) switchAt(ctx context.Context, balancer string, n cluster.Node, on bool) error {
	server, err := serverOf(n, true)
	if err != nil {
		return err
	}
	fleet, err := h.Fleet(h.whole.Only(func(name string) bool { return name == balancer }))
	if err != nil {
		return err
	}
	defer fleet.Close()
	_, err = h.unattended(ctx, fleet, h.approval(cluster.FollowPool), func(name string) (plan.Plan, error) {
		return plan.SwitchServer(fleet.Config, balancer, action.SwitchServer{Address: server.Address, On: on}, name)
	}, nil)
	return err
}
