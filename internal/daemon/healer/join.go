package healer

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/heal"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/vault/bundle"
	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/workflow"
	"github.com/salvor-project/salvor/internal/workflow/fetch"
	"github.com/salvor-project/salvor/internal/workflow/gather"
	"github.com/salvor-project/salvor/internal/workflow/putback"
	"github.com/salvor-project/salvor/internal/workflow/standby"
)

// planFiles makes the first of two plans for a blank replacement host. It restores the files of the
// host that was replaced.
func (h *healer) planFiles(ctx context.Context, fleet *rpc.Fleet, seen workflow.Observation, name string) (plan.Plan, error) {
	b, err := h.newestOwnBundle(ctx, seen)
	if err != nil {
		return plan.Plan{}, err
	}
	lines, err := putback.Lines(fleet, b, []string{h.localHost})
	if err != nil {
		return plan.Plan{}, err
	}
	putback.Inspect(ctx, h.cfg, lines, nil, false)
	own := putback.FilesByHost(lines, nil)
	if len(own) == 0 {
		return plan.Plan{}, lines[0].Failure(i18n.Errorf("the backup has none of the files that the host is missing"))
	}
	putback.Upload(ctx, lines, nil, name)
	if lines[0].Why != "" {
		return plan.Plan{}, lines[0].WhyText.Err()
	}
	own[0].HasUnits = true
	return plan.PutBack(h.cfg, own, name)
}

// newestOwnBundle returns the newest bundle that has this host's files. It refuses a bundle that predates
// an upgrade or a key change.
func (h *healer) newestOwnBundle(ctx context.Context, seen workflow.Observation) (bundle.Bundle, error) {
	v, err := backup.OpenVault(h.fullConfig, backup.Options{ListWithin: h.w.ObserveTimeout()})
	if err != nil {
		return bundle.Bundle{}, err
	}
	defer v.Close()
	v.Home = gather.HomeOf(seen)
	all, err := fetch.BackupsOf(ctx, v, catalog.Cluster{Name: h.cfg.Cluster})
	if err != nil {
		return bundle.Bundle{}, err
	}
	all = slices.DeleteFunc(all, func(c backup.Candidate) bool {
		return c.Cluster.ID != seen.Diagnosis.ClusterID.Value.String() || len(c.Here) == 0
	})
	slices.SortFunc(all, func(a, b backup.Candidate) int { return b.Created.Compare(a.Created) })
	var newest bundle.Command
	for i, c := range all {
		if signer := c.UntrustedSigner(); signer != "" { // its files would run as root
			return bundle.Bundle{}, i18n.WithHint(plan.UntrustedWarning(signer).Err(), "if that key is yours, add it to vault.trusted in %s", "salvor.yaml")
		}
		b, err := v.Bundle(ctx, c)
		if err != nil {
			return b, fetch.Advise(err)
		}
		if i == 0 {
			newest, _ = backup.APIServer(b) // there may be none
		}
		if at := slices.IndexFunc(b.Hosts, func(x bundle.Host) bool { return x.Name == h.localHost && len(x.Files) > 0 }); at >= 0 {
			n, _ := h.cfg.Node(h.localHost)
			if changed := outdatedSettings(b.Hosts[at].Command(n.APIServer), newest, seen.Facts); len(changed) > 0 {
				return b, i18n.Errorf("backup %s is the newest with files of %s, but the other API servers now have a different %s", c.ID, h.localHost, strings.Join(changed, ", "))
			}
			return b, nil
		}
	}
	return bundle.Bundle{}, i18n.Errorf("no reachable backup of this etcd cluster has the files of %s", h.localHost)
}

// outdatedSettings returns the settings that all API servers must share, but in which a host's
// backed-up one differs from the one in the newest backup, or from the version that is running.
func outdatedSettings(own, newest bundle.Command, f cluster.Facts) []string {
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

// finishJoin adds a replacement host to etcd once its files are back; err is the result of that first
// plan. Unless the member gets as far as being started, the host's control plane is disabled.
// Otherwise its next boot would start etcd without data, and an API server on top of that.
func (h *healer) finishJoin(ctx context.Context, fleet *rpc.Fleet, need heal.Need, caseDir casefile.Directory, err error) (casefile.Directory, error) {
	if err == nil {
		var second casefile.Directory
		second, err = h.joinMember(ctx, fleet, need)
		if second.Dir != "" { // the second plan was started
			caseDir = second
		}
	}
	if err == nil || startedMember(caseDir) {
		return caseDir, err
	}
	_, failed := h.w.RunUnattended(context.WithoutCancel(ctx), fleet, h.approval(need.Repair), func(name string) (plan.Plan, error) {
		return plan.HoldBack(h.cfg, h.localHost, name)
	}, nil)
	if failed != nil {
		return caseDir, i18n.Errorf("%w; do not reboot %s, whose control plane could not be disabled: %w", err, h.localHost, failed)
	}
	return caseDir, i18n.Errorf("%w; the control plane of %s stays disabled until you run `salvor recover`", err, h.localHost)
}

// startedMember reports whether a case has started a member, which may be voting by now.
func startedMember(caseDir casefile.Directory) bool {
	entries, _ := casefile.ReadJournal(caseDir.Path(casefile.JournalFile)) // no journal means that nothing ran
	return slices.ContainsFunc(entries, func(e casefile.Entry) bool {
		return e.Event == casefile.EventDone && e.Step.Kind() == action.KindStartMember
	})
}

// joinMember makes and runs the second plan. The host's files can only be compared with the
// cluster's now that they are restored.
func (h *healer) joinMember(ctx context.Context, fleet *rpc.Fleet, need heal.Need) (casefile.Directory, error) {
	return h.w.RunUnattended(ctx, fleet, h.approval(need.Repair), func(name string) (plan.Plan, error) {
		seen := workflow.Observe(ctx, fleet, h.w.ObserveTimeout(), h.w.Hashes)
		if _, err := h.w.SaveObservation(name, seen); err != nil {
			return plan.Plan{}, err
		}
		if doubt := heal.RecheckJoin(seen.Facts, seen.Diagnosis, need); !doubt.IsZero() {
			return plan.Plan{}, doubt.Err()
		}
		p, err := gather.Plan(ctx, h.w, fleet, seen, name, cluster.Source{})
		return p, cmp.Or(err, heal.CheckPlan(h.cfg.Heal, p, h.localHost))
	}, nil)
}
