package workflow

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/kube/inventory"
	"github.com/salvor-project/salvor/internal/repair/quarantine"
	"github.com/salvor-project/salvor/internal/repair/volumes"
)

// PlanRebind makes the plan that binds a PVC to another disk.
func (w *Workflow) PlanRebind(ctx context.Context, fleet *rpc.Fleet, id string, to volumes.Disk, caseName string) (plan.Plan, error) {
	in, h, err := w.liveInventory(ctx, fleet)
	if err != nil {
		return plan.Plan{}, err
	}
	c, v, err := volumes.Bound(in, id, to)
	if err = cmp.Or(err, checkNotQuarantined(in, quarantine.Storage)); err != nil {
		return plan.Plan{}, i18n.Errorf("%w: %w", plan.ErrRefused, err)
	}
	claim, err := h.Get(ctx, fleet.Config, c.Path())
	volume, failed := h.Get(ctx, fleet.Config, v.Path())
	if claim == nil || volume == nil {
		return plan.Plan{}, cmp.Or(err, failed, ErrStale)
	}
	edits, err := volumes.Rebind(c, v, claim, volume, to, caseName)
	if err != nil {
		return plan.Plan{}, UsageError{err}
	}
	return plan.Rebind(fleet.Config, h.Name, edits, caseName)
}

// checkNotQuarantined returns an error if any of the waves is still in quarantine.
func checkNotQuarantined(in *inventory.Inventory, waves ...quarantine.Wave) error {
	for _, h := range quarantine.StatusOf(in, time.Now()).Waves {
		if slices.Contains(waves, h.Wave) {
			return i18n.Errorf("%s is in quarantine: run `salvor quarantine lift %[1]s` first", h.Wave)
		}
	}
	return nil
}

// PlanVelero makes the plan that restores namespaces with Velero.
func (w *Workflow) PlanVelero(ctx context.Context, fleet *rpc.Fleet, namespaces []string, from string, webhooks bool, caseName string) (plan.Plan, error) {
	in, h, err := w.liveInventory(ctx, fleet)
	if err != nil {
		return plan.Plan{}, err
	}
	edits, notes, err := volumes.Restores(in, namespaces, from, caseName, webhooks)
	if err = cmp.Or(err, checkNotQuarantined(in, quarantine.Storage, quarantine.Operators)); err != nil {
		return plan.Plan{}, i18n.Errorf("%w: %w", plan.ErrRefused, err)
	}
	return plan.VeleroRestore(fleet.Config, h.Name, edits, caseName, notes)
}
