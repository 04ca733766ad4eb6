// Package aftercare plans what follows a restore of old data: lifting the quarantine, binding a
// claim to another disk, and restoring namespaces with Velero.
package aftercare

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/kube/inventory"
	"github.com/salvor-project/salvor/internal/repair/quarantine"
	"github.com/salvor-project/salvor/internal/workflow"
	"github.com/salvor-project/salvor/internal/workflow/gather"
)

// PlanLift plans lifting the named parts of a quarantine.
func PlanLift(ctx context.Context, w *workflow.Workflow, fleet *rpc.Fleet, names []string, caseName string) (plan.Plan, error) {
	h, err := fleet.API(ctx)
	if err != nil {
		return plan.Plan{}, err
	}
	objects, err := QuarantineInventory(ctx, w, fleet.Config)
	if err != nil {
		return plan.Plan{}, err
	}
	edits, notes, err := quarantine.Lift(objects, names, time.Now())
	switch {
	case err != nil:
		return plan.Plan{}, workflow.Usage(err)
	case len(edits) == 0 && len(notes) > 0:
		return plan.Plan{}, i18n.Errorf("%w: %s", plan.ErrRefused, notes[0])
	}
	return plan.Lift(fleet.Config, h.Name, edits, controllerLeaderHosts(fleet.Config, objects), caseName, gather.LimitNotes(notes))
}

// QuarantineInventory reads the objects that describe a quarantine. If a managed cluster's storage
// resources cannot be listed, it does without them, but only if nothing except evictions is suspended:
// lifting another wave can delete volumes, which the plan has to name.
func QuarantineInventory(ctx context.Context, w *workflow.Workflow, cfg cluster.Config) (*inventory.Inventory, error) {
	in, incomplete := gather.Inventory(ctx, w, cfg)
	if incomplete == nil || cfg.Managed == nil {
		return in, incomplete
	}
	in, err := gather.NodeInventory(ctx, w, cfg)
	if err != nil {
		return nil, err
	}
	if slices.ContainsFunc(quarantine.StatusOf(in, time.Now()).Waves, func(h quarantine.Held) bool { return h.Wave != quarantine.Evictions }) {
		return nil, incomplete
	}
	w.Progress.Print("volumes were not checked, because some storage or Velero resources cannot be listed; see `salvor workloads volumes`")
	return in, nil
}

// controllerLeaderHosts returns the host of the leading controller manager, whose lease identity is
// HOSTNAME_UUID. If no host matches, it returns all hosts that run one. Without a lease, there are none.
func controllerLeaderHosts(cfg cluster.Config, in *inventory.Inventory) (hosts []string) {
	i := slices.IndexFunc(in.Leases, func(l inventory.Lease) bool { return l.ID() == "kube-system/kube-controller-manager" })
	for _, n := range cfg.Kubernetes.Nodes {
		switch h, _ := cfg.Host(n.Host); {
		case i < 0 || h.Gone || n.ControllerManager == (cluster.Component{}):
		case strings.HasPrefix(strings.ToLower(in.Leases[i].Holder), n.NodeName()+"_"):
			return []string{n.Host}
		default:
			hosts = append(hosts, n.Host)
		}
	}
	return hosts
}

// CheckLifted returns an error if any of the waves is still in quarantine.
func CheckLifted(in *inventory.Inventory, waves ...quarantine.Wave) error {
	for _, h := range quarantine.StatusOf(in, time.Now()).Waves {
		if slices.Contains(waves, h.Wave) {
			return i18n.Errorf("%s is in quarantine: run `salvor workloads quarantine lift %[1]s` first", h.Wave)
		}
	}
	return nil
}
