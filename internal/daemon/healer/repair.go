package healer

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/heal"
	"github.com/salvor-project/salvor/internal/engine/observe"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/workflow"
	"github.com/salvor-project/salvor/internal/workflow/certificates"
	"github.com/salvor-project/salvor/internal/workflow/gather"
	"github.com/salvor-project/salvor/internal/workflow/nodes"
	"github.com/salvor-project/salvor/internal/workflow/notify"
)

var errChanged = i18n.Errorf("the state of the cluster has changed")

func (h *healer) repair(ctx context.Context, need heal.Need) {
	caseDir, err := h.attempt(ctx, need)
	h.streak = heal.Streak{}
	switch {
	case errors.Is(err, errChanged):
		h.w.Progress.Log.With("repair", need.Repair, "host", need.Host).Warn("skipping %s: %v", need.Repair, err)
	case err != nil:
		if caseDir.Dir != "" { // the repair had started
			clear(h.alerted)
		}
		h.alertOnce(context.WithoutCancel(ctx), i18n.New("heal.failed", "Failed: %s", i18n.Textf("%s %s: %v", need.Repair, caseDir.Dir, err)))
	default:
		h.alerts.Send(ctx, notify.Event{Event: "healed", Subject: string(need.Repair)}, i18n.New("heal.done",
			"Self-healing completed %s for %s. See `salvor case report %s`.", need.Repair, need.Host, cmdline.QuoteShell(caseDir.Dir)))
		if slices.Contains(h.state.Disabled, need.Host) && need.Repair == cluster.OrderMachine {
			h.switchServer(ctx, need.Host, false)
		}
	}
}

// attempt repeats the decision while holding the locks, this time comparing the members' hashes,
// and then runs the repair.
func (h *healer) attempt(ctx context.Context, need heal.Need) (caseDir casefile.Directory, err error) {
	fleet, err := h.w.Fleet(h.cfg)
	if err != nil {
		return caseDir, err
	}
	defer fleet.Close()
	end := func() {} // marks the repair as no longer in progress
	defer func() { end() }()
	caseDir, err = h.w.RunUnattended(ctx, fleet, h.approval(need.Repair), func(name string) (plan.Plan, error) {
		seen, decision := h.diagnose(ctx, fleet, h.w.Hashes)
		if doubt := h.state.Last.Doubt; !doubt.IsZero() {
			return plan.Plan{}, doubt.Err()
		} else if !decision.Act || decision.Need != need {
			return plan.Plan{}, errChanged
		}
		if err := h.checkIdentity(ctx, seen.Facts); err != nil {
			return plan.Plan{}, err
		}
		p, err := h.plan(ctx, fleet, seen, need, name)
		if err = cmp.Or(err, heal.CheckPlan(h.cfg.Heal, p, h.localHost)); err != nil {
			return p, err
		}
		h.state.Repairs = append(h.state.Repairs, decision)
		_, err = h.w.SaveObservation(name, seen)
		if err = errors.Join(err, h.stateDir.Save(h.state)); err != nil {
			return p, err
		}
		ended, err := h.stateDir.BeginRepair()
		if err == nil {
			end = ended
		}
		return p, err
	}, nil)
	if caseDir.Dir != "" && need.Repair == cluster.JoinMachine { // the first of its two plans was started
		caseDir, err = h.finishJoin(ctx, fleet, need, caseDir, err)
	}
	if err != nil {
		return caseDir, err
	}
	return caseDir, h.finish(ctx, fleet, need)
}

// checkIdentity refuses to repair a cluster that has replaced the real one, since that would
// spread its data over the remaining members. h.cfg has neither the vault nor the identity.
func (h *healer) checkIdentity(ctx context.Context, f cluster.Facts) error {
	f.Config.Vault, f.Config.Identity, f.Identity = h.fullConfig.Vault, h.fullConfig.Identity, gather.ExpectedIdentity(ctx, h.w, h.fullConfig)
	if d := diagnose.Diagnose(f); d.Replaced() {
		return d.Summary.Err()
	}
	return nil
}

func (h *healer) approval(r cluster.Repair) string {
	return "approved beforehand by " + h.cfg.Heal.ApprovedBy + ": " + string(r)
}

// finish checks that all members are serving, and resets the kill switch that the repair had set.
func (h *healer) finish(ctx context.Context, fleet *rpc.Fleet, need heal.Need) error {
	if need.Repair == cluster.OrderMachine {
		h.state.Ordered = append(h.state.Ordered, need.Host)
		if slices.Contains(h.cfg.Heal.May, cluster.FollowPool) && !slices.Contains(h.state.Disabled, need.Host) {
			h.state.Disabled = append(h.state.Disabled, need.Host)
		}
	}
	if err := h.stateDir.Save(h.state); err != nil {
		return err
	}
	after := workflow.Observe(ctx, fleet, h.w.ObserveTimeout(), observe.HashNone)
	for _, m := range after.Diagnosis.Members {
		if m.State != cluster.StateServing && !slices.Contains(h.state.Ordered, m.Host) {
			return i18n.Errorf("after the repair, member %s is in state %s", m.Name, m.State)
		}
	}
	if now, err := h.stateDir.Status(); err != nil || !now.OffForRepair() { // an operator has set the switch meanwhile
		return err
	}
	return h.stateDir.ClearKillSwitch()
}

func (h *healer) plan(ctx context.Context, fleet *rpc.Fleet, seen workflow.Observation, need heal.Need, name string) (plan.Plan, error) {
	switch need.Repair {
	case cluster.RenewCertificates:
		return certificates.PlanRenewal(ctx, h.w, fleet, certificates.RenewWithin, h.localHost, name)
	case cluster.OrderMachine:
		gone, _ := h.cfg.Host(need.Host)
		command, err := nodes.Hook(h.cfg, gone, h.cfg.Hooks.Replace)
		if err != nil {
			return plan.Plan{}, err
		}
		return plan.Compose(plan.TaskReplace, h.cfg, name, plan.OneAfterAnother(h.localHost, action.RunHook{Command: command}))
	case cluster.JoinMachine:
		return h.planFiles(ctx, fleet, seen, name)
	default:
		return gather.Plan(ctx, h.w, fleet, seen, name, cluster.Source{})
	}
}
