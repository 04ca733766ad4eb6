package workflow

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/bundle"
	"github.com/salvor-project/salvor/internal/casefile"
	"github.com/salvor-project/salvor/internal/cluster"
	"github.com/salvor-project/salvor/internal/heal"
	"github.com/salvor-project/salvor/internal/plan"
	"github.com/salvor-project/salvor/internal/remote"
	"github.com/salvor-project/salvor/internal/say"
	"github.com/salvor-project/salvor/internal/standby"
	"github.com/salvor-project/salvor/internal/vault/catalog"
)

// planFiles makes the first plan for a machine that has come bare: it gets the files of the one
// that it stands in for.
func (h *healer) planFiles(ctx context.Context, fleet *remote.Fleet, seen Seen, name string) (plan.Plan, error) {
	b, err := h.ownFiles(ctx, seen.Diagnosis.ClusterID.Value)
	if err != nil {
		return plan.Plan{}, err
	}
	lines, err := PutBackLines(fleet, b, []string{h.me})
	if err != nil {
		return plan.Plan{}, err
	}
	LookBare(ctx, h.cfg, lines, nil, false)
	_, p, err := h.PlanPutBack(ctx, fleet, lines, nil, name)
	if why := lines[0].Why; why != "" {
		return p, errors.New(why)
	}
	return p, err
}

// ownFiles gives the newest bundle that has this machine. It refuses one from before an upgrade or
// a change of keys, which the later backups show.
func (h *healer) ownFiles(ctx context.Context, id cluster.ID) (bundle.Bundle, error) {
	v, err := OpenVault(h.whole, backup.Options{ListWithin: h.budget()})
	if err != nil {
		return bundle.Bundle{}, err
	}
	defer v.Close()
	all, err := backupsOf(ctx, v, catalog.Cluster{Name: h.cfg.Cluster})
	all = slices.DeleteFunc(all, func(c backup.Candidate) bool { return c.Cluster.ID != id.String() || len(c.Here) == 0 })
	slices.SortFunc(all, func(a, b backup.Candidate) int { return b.Created.Compare(a.Created) })
	var bundles []bundle.Bundle
	for _, c := range all {
		b, err := v.Bundle(ctx, c)
		if err != nil {
			return b, AdviseFetch(err)
		}
		bundles = append(bundles[:min(1, len(bundles))], b)
		if !slices.ContainsFunc(b.Hosts, func(x bundle.Host) bool { return x.Name == h.me && len(x.Files) > 0 }) {
			continue
		}
		if changed := changedSettings(b, bundles[0]); len(changed) > 0 {
			return b, fmt.Errorf("backup %s is the last with files of %s, and since then the API servers have another %s", c.ID, h.me, strings.Join(changed, ", "))
		}
		return b, nil
	}
	return bundle.Bundle{}, cmp.Or(err, fmt.Errorf("no backup of this etcd cluster with files of %s is within reach", h.me))
}

// changedSettings names what the API servers of one cluster have to share, and two bundles do not.
func changedSettings(then, now bundle.Bundle) []string {
	before, _ := backup.APIServer(then) // there may be none
	after, _ := backup.APIServer(now)
	return standby.Differing(standby.Settings(before), standby.Settings(after))
}

// joinMember makes and carries out the second plan. Only now that the machine has its files can
// they be held against the cluster's.
func (h *healer) joinMember(ctx context.Context, fleet *remote.Fleet, need heal.Need) (casefile.Folder, error) {
	return h.unattended(ctx, fleet, h.approval(need.Repair), func(name string) (plan.Plan, error) {
		seen := Observe(ctx, fleet, h.budget(), h.Hashes)
		if _, err := h.writeSeen(name, seen); err != nil {
			return plan.Plan{}, err
		}
		if doubt := heal.StillJoins(seen.Facts, seen.Diagnosis, need); doubt.Key != "" {
			return plan.Plan{}, errors.New(doubt.In(h.Lang))
		}
		p, err := h.Plan(ctx, fleet, seen, name, "")
		return p, cmp.Or(err, heal.Permits(h.cfg.Heal, p, h.me))
	}, nil)
}

// welcome has the load balancer send to the ordered machines again, once all members serve: however
// they have come to, and also if it is the old machine that is back.
func (h *healer) welcome(ctx context.Context) {
	for _, off := range h.state.Switches {
		if off != "" {
			return
		}
	}
	h.state.Ordered = slices.DeleteFunc(h.state.Ordered, func(host string) bool { return h.switchServer(ctx, host, true) })
	if err := h.folder.Keep(h.state); err != nil {
		h.log("%v", err)
	}
}

// switchServer enables or disables a machine in the load balancer's pool, and calls a person where
// it cannot.
func (h *healer) switchServer(ctx context.Context, host string, on bool) bool {
	cfg := h.whole.Only(func(name string) bool { return slices.Contains(h.whole.Balancer.Hosts, name) && name != host })
	n, _ := h.cfg.Node(host)
	if len(cfg.Hosts) == 0 || n.API == "" || !slices.Contains(h.cfg.Heal.May, cluster.OrderMachine) {
		return true
	}
	fleet, err := h.Fleet(cfg)
	if err == nil {
		defer fleet.Close()
		_, err = h.unattended(ctx, fleet, h.approval(cluster.OrderMachine), func(name string) (plan.Plan, error) {
			return planSwitch(ctx, fleet, n, on, name)
		}, nil)
	}
	if err != nil && !errors.Is(err, plan.ErrNothingToDo) {
		h.call(ctx, say.New("heal.pool", host, err))
		return false
	}
	return true
}
