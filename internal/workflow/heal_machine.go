package workflow

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/daemon/standby"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/heal"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/engine/run/action"
	"github.com/salvor-project/salvor/internal/vault/bundle"
	"github.com/salvor-project/salvor/internal/vault/catalog"
)

// planFiles makes the first plan for a machine that has come bare: it gets the files of the one
// that it stands in for.
func (h *healer) planFiles(ctx context.Context, fleet *rpc.Fleet, seen Seen, name string) (plan.Plan, error) {
	b, err := h.ownFiles(ctx, seen)
	if err != nil {
		return plan.Plan{}, err
	}
	lines, err := PutBackLines(fleet, b, []string{h.me})
	if err != nil {
		return plan.Plan{}, err
	}
	lookBare(ctx, h.cfg, lines, nil, false)
	own := refills(lines, nil)
	if len(own) == 0 {
		return plan.Plan{}, errors.New(cmp.Or(lines[0].Why, "the backup has none of the files that the machine lacks"))
	}
	if bringFiles(ctx, lines, nil, name); lines[0].Why != "" {
		return plan.Plan{}, errors.New(lines[0].Why)
	}
	own[0].Units = true
	return plan.PutBack(h.cfg, own, name)
}

// ownFiles gives the newest bundle that has this machine. It refuses one from before an upgrade or
// a change of keys.
func (h *healer) ownFiles(ctx context.Context, seen Seen) (bundle.Bundle, error) {
	v, err := OpenVault(h.whole, backup.Options{ListWithin: h.budget()})
	if err != nil {
		return bundle.Bundle{}, err
	}
	defer v.Close()
	v.Home = homeOf(seen)
	all, err := backupsOf(ctx, v, catalog.Cluster{Name: h.cfg.Cluster})
	if err != nil {
		return bundle.Bundle{}, err
	}
	all = slices.DeleteFunc(all, func(c backup.Candidate) bool {
		return c.Cluster.ID != seen.Diagnosis.ClusterID.Value.String() || len(c.Here) == 0
	})
	slices.SortFunc(all, func(a, b backup.Candidate) int { return b.Created.Compare(a.Created) })
	var newest bundle.Command
	for i, c := range all {
		b, err := v.Bundle(ctx, c)
		if err != nil {
			return b, AdviseFetch(err)
		}
		if i == 0 {
			newest, _ = backup.APIServer(b) // there may be none
		}
		if at := slices.IndexFunc(b.Hosts, func(x bundle.Host) bool { return x.Name == h.me && len(x.Files) > 0 }); at >= 0 {
			n, _ := h.cfg.Node(h.me)
			if changed := outdated(b.Hosts[at].Command(n.APIServer), newest, seen.Facts); len(changed) > 0 {
				return b, i18n.Errorf("backup %s is the last with files of %s, and the other API servers have another %s", c.ID, h.me, strings.Join(changed, ", "))
			}
			return b, nil
		}
	}
	return bundle.Bundle{}, i18n.Errorf("no backup of this etcd cluster with files of %s is within reach", h.me)
}

// outdated names what a machine's API server would have to share with the newest backup's, and with
// those that run, and does not.
func outdated(own, newest bundle.Command, f cluster.Facts) []string {
	if len(own.Argv) == 0 || len(newest.Argv) == 0 {
		return nil
	}
	mine, theirs := standby.Settings(own), standby.Settings(newest)
	for _, h := range f.Hosts {
		for _, api := range h.Node.APIServers {
			if mine["version"] != "" && api.Version != "" && !strings.HasPrefix(":"+api.Version, mine["version"]+".") {
				theirs["version"] = api.Version
			}
		}
	}
	return standby.Differing(mine, theirs)
}

// join goes on from the first plan, which has brought the files or failed at it. Unless it comes to
// the start of the member, the machine is held back: its next boot would start an etcd without
// data, and an API server on that.
func (h *healer) join(ctx context.Context, fleet *rpc.Fleet, need heal.Need, folder casefile.Folder, err error) (casefile.Folder, error) {
	if err == nil {
		var second casefile.Folder
		if second, err = h.joinMember(ctx, fleet, need); second.Dir != "" {
			folder = second
		}
	}
	if err == nil || cameToAStart(folder) {
		return folder, err
	}
	_, failed := h.unattended(context.WithoutCancel(ctx), fleet, h.approval(need.Repair), func(name string) (plan.Plan, error) {
		return plan.HoldBack(h.cfg, h.me, name)
	}, nil)
	if failed != nil {
		return folder, i18n.Errorf("%w; do not reboot %s, whose control plane could not be disabled: %w", err, h.me, failed)
	}
	return folder, i18n.Errorf("%w; the control plane of %s is disabled until `salvor recover`", err, h.me)
}

// cameToAStart tells that a case has started a member, which may vote by now.
func cameToAStart(folder casefile.Folder) bool {
	entries, _ := casefile.ReadJournal(folder.Path(casefile.JournalFile)) // without one it has done nothing
	return slices.ContainsFunc(entries, func(e casefile.Entry) bool {
		return e.Event == casefile.EventDone && strings.HasPrefix(string(e.Step), string(action.KindStartMember)+"@")
	})
}

// joinMember makes and carries out the second plan. Only now that the machine has its files can
// they be held against the cluster's.
func (h *healer) joinMember(ctx context.Context, fleet *rpc.Fleet, need heal.Need) (casefile.Folder, error) {
	return h.unattended(ctx, fleet, h.approval(need.Repair), func(name string) (plan.Plan, error) {
		seen := Observe(ctx, fleet, h.budget(), h.Hashes)
		if _, err := h.writeSeen(name, seen); err != nil {
			return plan.Plan{}, err
		}
		if doubt := heal.StillJoins(seen.Facts, seen.Diagnosis, need); doubt.Key != "" {
			return plan.Plan{}, errors.New(doubt.In(h.Lang))
		}
		p, err := h.Plan(ctx, fleet, seen, name, cluster.Source{})
		return p, cmp.Or(err, heal.Permits(h.cfg.Heal, p, h.me))
	}, nil)
}
