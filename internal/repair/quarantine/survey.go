package quarantine

import (
	"context"
	"slices"
	"strings"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/kube/api"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/kube/inventory"
	"github.com/salvor-project/salvor/internal/repair/nodehealth"
)

// Question is a request to plan the quarantine for a db or snapshot file.
type Question struct {
	DB string `json:"db"`
	Present
}

// Survey reads a db on this host that no etcd is using, and proposes its quarantine. If probeKubelets is
// true, it probes the kubelets of the nodes that were not queried. That requires a host that can
// reach them, such as one with an API server.
func Survey(ctx context.Context, q Question, probeKubelets bool) (Proposal, error) {
	db, present := q.DB, q.Present
	in, err := inventoryOf(ctx, db)
	if err != nil {
		return Proposal{}, err
	}
	// A kube-system namespace outside /registry belongs to an API server with another --etcd-prefix.
	otherPrefixes := slices.DeleteFunc(slices.Clone(in.Prefixes), func(p string) bool { return p+"/" == kube.Root })
	unsupported := len(otherPrefixes) > 0 && !present.NoQuarantine
	if unsupported && len(otherPrefixes) == len(in.Prefixes) {
		return Proposal{Warnings: []i18n.Text{i18n.New("quarantine.prefix",
			"NOTHING IS SUSPENDED: the Kubernetes data is stored under --etcd-prefix=%s, and the quarantine supports only /registry. Controllers will act on the old data as soon as they start.",
			strings.Join(otherPrefixes, ", "))}}, nil
	}
	if len(in.All)+len(in.Unread) == 0 && !unsupported {
		return Proposal{}, nil
	}
	if probeKubelets {
		present.Silent = unreachableNodes(ctx, in, present)
	}
	p := Propose(in, present)
	if unsupported {
		p.Incomplete, p.Warnings = true, append(p.Warnings, i18n.New("quarantine.prefixes",
			"NOT SUSPENDED: this etcd also has Kubernetes data under --etcd-prefix=%s. The quarantine covers only /registry.",
			strings.Join(otherPrefixes, ", ")))
	}
	return p, p.dropFailingEdits(ctx, db)
}

// inventoryOf returns the kept inventory of a file, or reads it. It releases the kept one, which no later step needs.
func inventoryOf(ctx context.Context, db string) (*inventory.Inventory, error) {
	defer inventory.Release()
	if in, ok := inventory.Kept(db); ok {
		return in, nil
	}
	in := inventory.New()
	return in, datadir.Each(ctx, db, 0, func(kv *mvccpb.KeyValue) error {
		in.Add(string(kv.Key), kv.Value)
		return nil
	})
}

func unreachableNodes(ctx context.Context, in *inventory.Inventory, present Present) (names []string) {
	unasked := map[string]string{}
	for _, n := range in.Nodes {
		if _, asked := present.Running[n.Name]; !asked && !slices.Contains(present.Embedded, n.Name) {
			unasked[n.Name] = n.Kubelet
		}
	}
	accepts := nodehealth.Probe(ctx, unasked)
	for name := range unasked {
		if !accepts[name] {
			names = append(names, name)
		}
	}
	return names
}

// dropFailingEdits drops the edits that cannot be applied and adds a warning for each, so that they do not
// fail the restore.
func (p *Proposal) dropFailingEdits(ctx context.Context, db string) error {
	if len(p.Edits) == 0 {
		return nil
	}
	edits, failed := map[string]edit.Edit{}, map[edit.Ref]bool{}
	for _, e := range p.Edits {
		edits[e.Object.Key()] = e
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
