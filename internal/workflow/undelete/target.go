package undelete

import (
	"context"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/repair/recreate"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
	"github.com/salvor-project/salvor/internal/workflow"
)

// Relation says whether a restore's target is the cluster that the objects came from.
type Relation string

// The relations. Their values are stable.
const (
	SameCluster    Relation = "same"
	OtherCluster   Relation = "other"
	UnknownCluster Relation = "unknown"
)

// Target describes where a restore goes, and what it is for. The zero value is an undelete.
type Target struct {
	Mode     worklist.Mode
	Relation Relation
}

// Identify compares the target cluster with the pool's, and checks the mode that w states, if any.
// elsewhere is true if the user has selected another cluster than that of salvor.yaml.
func (p Pool) Identify(ctx context.Context, fleet *rpc.Fleet, w Wanted, elsewhere bool) (Target, error) {
	h, system, err := findAPIServer(ctx, fleet)
	if err != nil {
		return Target{}, err
	}
	t := Target{w.Mode, UnknownCluster}
	switch {
	case p.System != "" && p.System != system:
		t.Relation = OtherCluster
	case p.System == system, p.onlyDeleted && !elsewhere, p.sharesObjectWith(ctx, fleet, h):
		t.Relation = SameCluster
	}
	mayBeOther := elsewhere && t.Relation != SameCluster
	movesObjects := t.Relation == OtherCluster || w.Rules.MapsNamespaces()
	switch {
	case t.Mode == worklist.Undelete && movesObjects:
		err = i18n.Errorf("--mode undelete cannot restore into another cluster or namespace: use --mode copy or --mode replacement")
	case t.Mode == worklist.Replacement && t.Relation == SameCluster:
		err = i18n.Errorf("--mode replacement needs another cluster, but the target is the source cluster: check --kubeconfig, or omit --mode")
	case t.Mode == worklist.Copy && t.Relation == SameCluster && !movesObjects:
		err = i18n.Errorf("--mode copy needs another cluster or --map-namespace, but the target is the source cluster: check --kubeconfig")
	case t.Mode != "":
	case mayBeOther, movesObjects:
		t.Mode = worklist.Unstated
	default:
		t.Mode = worklist.Undelete
	}
	return t, usage(err)
}

// usage marks an error, if there is one, as a mistake in the command line.
func usage(err error) error {
	if err == nil {
		return nil
	}
	return workflow.Usage(err)
}

// sharesObjectWith identifies the cluster of a pool that lacks kube-system, as most Velero backups do, by
// the UIDs of its cluster-scoped objects. A failed request is no evidence.
func (p Pool) sharesObjectWith(ctx context.Context, fleet *rpc.Fleet, h *rpc.Host) bool {
	lookups := 0
	for _, e := range p.entries {
		if e.Namespace != "" || lookups == maxLookups {
			continue
		}
		lookups++
		former, _ := p.get(ctx, e)
		live, _, _ := lookUp(ctx, fleet, h, e.Ref)
		uid, _ := recreate.Identity(former.Body)
		if now, _ := recreate.Identity(live); uid != "" && uid == now {
			return true
		}
	}
	return false
}
