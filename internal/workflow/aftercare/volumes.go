package aftercare

import (
	"cmp"
	"context"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/repair/quarantine"
	"github.com/salvor-project/salvor/internal/repair/volumes"
	"github.com/salvor-project/salvor/internal/workflow"
	"github.com/salvor-project/salvor/internal/workflow/gather"
)

// PlanRebind makes the plan that binds a PVC to another disk, which it first creates if to has a snapshot.
func PlanRebind(ctx context.Context, w *workflow.Workflow, fleet *rpc.Fleet, id string, to volumes.Disk, caseName string) (plan.Plan, error) {
	objects, h, err := gather.LiveInventory(ctx, w, fleet)
	if err != nil {
		return plan.Plan{}, err
	}
	c, v, err := volumes.Bound(objects, id, to)
	if err = cmp.Or(err, CheckLifted(objects, quarantine.Storage)); err != nil {
		return plan.Plan{}, i18n.Errorf("%w: %w", plan.ErrRefused, err)
	}
	if to.Snapshot != "" {
		to.Handle = volumes.PendingHandle
		if to.Zone, err = volumes.ChooseZone(objects.Nodes, to.Zone, v.Zone); err != nil {
			return plan.Plan{}, i18n.Errorf("%w: %w", plan.ErrRefused, err)
		}
	}
	claim, err := h.Get(ctx, fleet.Config, c.Path())
	volume, volumeErr := h.Get(ctx, fleet.Config, v.Path())
	if claim == nil || volume == nil {
		return plan.Plan{}, cmp.Or(err, volumeErr, workflow.ErrStale)
	}
	edits, err := volumes.Rebind(c, v, claim, volume, to, caseName)
	if err != nil {
		return plan.Plan{}, workflow.Usage(err)
	}
	if to.Snapshot != "" {
		return plan.RebindToSnapshot(fleet.Config, h.Name, to, v.HandlePath, edits, caseName)
	}
	return plan.Rebind(fleet.Config, h.Name, edits, caseName)
}

// PlanVelero makes the plan that restores namespaces with Velero. It also returns the notes
// on each PVC, which are among the plan's warnings.
func PlanVelero(ctx context.Context, w *workflow.Workflow, fleet *rpc.Fleet, namespaces []string, from string, webhooks bool, caseName string) (plan.Plan, []i18n.Text, error) {
	objects, h, err := gather.LiveInventory(ctx, w, fleet)
	if err != nil {
		return plan.Plan{}, nil, err
	}
	edits, notes, err := volumes.Restores(objects, namespaces, from, caseName, webhooks)
	if err = cmp.Or(err, CheckLifted(objects, quarantine.Storage, quarantine.Operators)); err != nil {
		return plan.Plan{}, nil, i18n.Errorf("%w: %w", plan.ErrRefused, err)
	}
	p, err := plan.VeleroRestore(fleet.Config, h.Name, edits, caseName, notes)
	return p, notes, err
}
