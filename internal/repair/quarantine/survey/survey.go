// Package survey reads a db or snapshot file, and proposes the quarantine for its data. It changes nothing.
package survey

import (
	"context"
	"slices"
	"strings"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/kube/api"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/kube/inventory"
	"github.com/salvor-project/salvor/internal/kube/inventory/ingest"
	"github.com/salvor-project/salvor/internal/repair/quarantine"
)

// Question is a request to plan the quarantine for a db or snapshot file.
type Question struct {
	DB string `json:"db"`
	// Member names the member that has DB open. Salvage has the files that the restore builds its data from,
	// with Scattered page by page. If DB cannot be read, the host surveys a temporary snapshot of either.
	Member    string               `json:"member,omitempty"`
	Salvage   *cluster.MemberFiles `json:"salvage,omitempty"`
	Scattered bool                 `json:"scattered,omitempty"`
	quarantine.Present
}

// Run reads a db on this host that no etcd is using, and proposes its quarantine. If probeKubelets is
// true, it probes the kubelets of the nodes that were not queried. That requires a host that can
// reach them, such as one with an API server.
func Run(ctx context.Context, q Question, probeKubelets bool) (quarantine.Proposal, error) {
	in, err := inventoryOf(ctx, q.DB)
	if err != nil {
		return quarantine.Proposal{}, err
	}
	// Each API server with an --etcd-prefix of its own has a kube-system namespace.
	var prefix kube.Prefix
	prefixes := in.Prefixes
	if len(prefixes) == 1 && prefixes[0]+"/" != kube.Root {
		prefix = kube.Prefix(prefixes[0] + "/")
		if in, err = readInventory(ctx, q.DB, prefix); err != nil {
			return quarantine.Proposal{}, err
		}
	}
	if len(in.All)+len(in.Unread)+len(prefixes) == 0 {
		return quarantine.Proposal{}, nil
	}
	if probeKubelets {
		q.Silent = quarantine.UnreachableNodes(ctx, in, q.Present)
	}
	p := quarantine.Propose(in, q.Present)
	if p.Prefix = prefix; len(prefixes) > 1 && !q.NoQuarantine {
		p.Incomplete, p.Obstacle = true, i18n.Textf("this etcd has the data of several API servers, under the prefixes %s", strings.Join(prefixes, ", "))
	}
	err = dropFailingEdits(ctx, &p, q.DB)
	return p, err
}

// inventoryOf returns the kept inventory of a file, or reads it. It releases the kept one, which no later step needs.
func inventoryOf(ctx context.Context, db string) (*inventory.Inventory, error) {
	defer inventory.Release()
	if in, ok := inventory.Kept(db); ok {
		return in, nil
	}
	return readInventory(ctx, db, "")
}

// readInventory reads the objects under a prefix. With the default, it also finds the other prefixes.
func readInventory(ctx context.Context, db string, prefix kube.Prefix) (*inventory.Inventory, error) {
	in := inventory.New()
	return in, datadir.Each(ctx, db, 0, func(kv *mvccpb.KeyValue) error {
		if key := string(kv.Key); strings.HasPrefix(key, string(prefix)) {
			ingest.Add(in, prefix.Standard(key), kv.Value)
		}
		return nil
	})
}

// dropFailingEdits drops the edits that cannot be applied and adds a warning for each, so that they do not
// fail the restore.
func dropFailingEdits(ctx context.Context, p *quarantine.Proposal, db string) error {
	if len(p.Edits) == 0 {
		return nil
	}
	edits, failed := map[string]edit.Edit{}, map[edit.Ref]bool{}
	for _, e := range p.Edits {
		edits[p.Prefix.Stored(e.Object.Key())] = e
	}
	err := datadir.EachLive(ctx, db, func(key, value []byte) error {
		if e, ok := edits[string(key)]; ok {
			if _, err := api.StoredEdit(e).Apply(value); err != nil {
				failed[e.Object], p.Warnings = true, append(p.Warnings, i18n.New("quarantine.not-held", "Not suspended: %s.", err))
			}
		}
		return nil
	})
	p.Incomplete = p.Incomplete || len(failed) > 0
	p.Edits = slices.DeleteFunc(p.Edits, func(e edit.Edit) bool { return failed[e.Object] })
	return err
}
