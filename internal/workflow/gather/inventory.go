package gather

import (
	"context"
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/kube/inventory"
	"github.com/salvor-project/salvor/internal/repair/volumes"
	"github.com/salvor-project/salvor/internal/workflow"
	"github.com/salvor-project/salvor/internal/workflow/objects"
)

// Inventory reads the running cluster's objects from etcd. Of a managed cluster, it reads only the
// resources that concern nodes and volumes, and fails if one of them cannot be listed.
func Inventory(ctx context.Context, w *workflow.Workflow, cfg cluster.Config) (*inventory.Inventory, error) {
	return inventoryOf(ctx, w, cfg, slices.Concat(nodeResources(), volumes.Resources()))
}

// NodeInventory is like Inventory, but does not depend on a managed cluster's storage resources.
func NodeInventory(ctx context.Context, w *workflow.Workflow, cfg cluster.Config) (*inventory.Inventory, error) {
	return inventoryOf(ctx, w, cfg, nodeResources())
}

// nodeResources returns the resources that show what runs on each node, and whether evictions are
// or can be suspended.
func nodeResources() []string {
	return []string{"namespaces", "nodes", "pods", "leases.coordination.k8s.io", "*.rbac.authorization.k8s.io", "*.admissionregistration.k8s.io"}
}

func inventoryOf(ctx context.Context, w *workflow.Workflow, cfg cluster.Config, resources []string) (*inventory.Inventory, error) {
	var remarks []i18n.Text
	s, err := objects.Open(ctx, string(cluster.SourceLive), objects.Options{Config: func() (cluster.Config, error) { return cfg, nil }, Fleet: w.Fleet,
		Resources: resources, Remark: func(t i18n.Text) { remarks = append(remarks, t) }})
	if err != nil {
		return nil, err
	}
	defer s.Close()
	if len(s.Info().Unread) > 0 { // each has a remark with the reason
		return nil, i18n.Join(remarks[:min(len(remarks), 2)], "; ").Err()
	}
	return s.Inventory(ctx)
}

// LiveInventory returns a cluster's objects, and a host whose API server can be used to change them.
func LiveInventory(ctx context.Context, w *workflow.Workflow, fleet *rpc.Fleet) (*inventory.Inventory, *rpc.Host, error) {
	h, err := fleet.API(ctx)
	if err != nil {
		return nil, nil, err
	}
	in, err := Inventory(ctx, w, fleet.Config)
	return in, h, err
}
