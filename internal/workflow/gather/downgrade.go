package gather

import (
	"context"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/upgrade"
	"github.com/salvor-project/salvor/internal/engine/needs"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/engine/run"
	"github.com/salvor-project/salvor/internal/repair/downgrade"
	"github.com/salvor-project/salvor/internal/repair/hostfiles"
	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/workflow"
	"github.com/salvor-project/salvor/internal/workflow/fetch"
)

// prepareDowngrade finds what the hosts have to change. For a minor release, it also stages the data from
// before the upgrade.
func (g *gathering) prepareDowngrade(ctx context.Context) error {
	if err := plan.CheckDowngrade(g.Facts, g.Diagnosis); err != nil {
		return err
	}
	if g.Source.Kind != cluster.SourceVault {
		return i18n.WithHint(workflow.Usage(i18n.Errorf("--downgrade needs a backup in the vault, because %s has no manifests", g.Source)),
			"use vault:newest for the last backup from before the upgrade; without a vault, kubeadm keeps the earlier manifests in /etc/kubernetes/tmp")
	}
	id, point, _ := strings.Cut(g.Source.Name, "@")
	if err := g.findEarlierSetup(ctx, id); err != nil {
		return err
	}
	if err := g.askForSetups(ctx); err != nil {
		return err
	}
	target := g.choices.Downgrade
	source, began := cluster.VaultSource(target.Backup), g.upgradeBegan()
	beforeUpgrade := source
	if target.Point = point; began.After(g.earlier.Taken) {
		beforeUpgrade = source.At(began.Format(time.RFC3339Nano))
	}
	changesFiles := slices.ContainsFunc(g.choices.Setups, func(p hostfiles.Downgrade) bool { return len(p.Edits) > 0 })
	switch needsData := target.NeedsData(g.Facts); {
	case !changesFiles && !needsData:
		return i18n.WithHint(i18n.Errorf("%w: the control plane already has the files of backup %s (Kubernetes %s)", plan.ErrRefused, target.Backup, target.Version),
			"to restore its data, run `salvor restore %s`", beforeUpgrade)
	case point != "": // the operator has chosen the data
		g.Source = source.At(point)
		return nil
	case !needsData:
		g.Source, g.Goal = cluster.Source{}, needs.ForPlan
		if plan.Installed(g.Facts).Version == target.Version { // kubeadm puts the components back if one fails
			g.choices.Warnings = []i18n.Text{i18n.Textf("If a newer API server has run meanwhile, what it wrote stays. To discard that too, run `salvor restore %s --downgrade` instead.", source.At(began.Format(time.RFC3339Nano)))}
		}
		return nil
	}
	return g.stageDataBeforeUpgrade(ctx, source, beforeUpgrade)
}

// upgradeBegan returns the earliest time that a host has reported, or else that of the backup.
func (g *gathering) upgradeBegan() time.Time {
	var all []time.Time
	for _, p := range g.choices.Setups {
		if !p.Began.IsZero() {
			all = append(all, p.Began)
		}
	}
	if len(all) == 0 {
		return g.earlier.Taken
	}
	return slices.MinFunc(all, time.Time.Compare)
}

// findEarlierSetup reads the named backup, or else the newest one that has an earlier version than the cluster.
func (g *gathering) findEarlierSetup(ctx context.Context, id string) error {
	cfg, installed := g.fleet.Config, plan.Installed(g.Facts)
	v, err := backup.OpenVault(cfg, backup.Options{ListWithin: g.w.ObserveTimeout()})
	if err != nil {
		return err
	}
	defer v.Close()
	v.Home = HomeOf(g.observation())
	read := func(c backup.Candidate) error {
		b, err := v.Bundle(ctx, c)
		if err == nil {
			g.earlier, err = downgrade.SetupOf(cfg, b, c.Created)
		}
		g.earlierSigner = c.UntrustedSigner()
		g.choices.Downgrade = &plan.Downgrade{Backup: c.ID, Version: g.earlier.Version, Etcd: g.earlier.Etcd}
		return err
	}
	own := catalog.Cluster{Name: cfg.Cluster, KubeSystemUID: diagnose.ExpectedUID(g.Facts)}
	if id == cluster.NewestBackup {
		return g.searchBackups(ctx, v, own, func(c backup.Candidate) (bool, error) {
			if err := read(c); err != nil || g.choices.Downgrade.Compare(installed) >= 0 {
				return false, err
			}
			err := g.earlier.CheckWhole(cfg, g.nodesToAsk())
			return err == nil, err
		})
	}
	c, err := v.Find(ctx, backup.Query{ID: id, AnyCluster: true, Remark: g.w.Progress.Remark})
	if err != nil {
		return err
	}
	if uid := c.Cluster.KubeSystemUID; uid != "" && own.KubeSystemUID != "" && uid != own.KubeSystemUID {
		err = c.Cluster.Match(own)
	} else if err = read(c); err == nil && installed.Version != "" && cluster.CompareVersions(cluster.Minor(g.earlier.Version), installed.Version) > 0 {
		err = i18n.Errorf("it has Kubernetes %s, which is newer than the cluster's %s", g.earlier.Version, installed.Version)
	}
	if err != nil {
		return i18n.WithHint(i18n.Errorf("%w: cannot go back to backup %s: %w", plan.ErrRefused, id, err), "use vault:newest for the last backup from before the upgrade")
	}
	return nil
}

// maxUnnamedAge is the age up to which a downgrade takes a backup that the operator has not named.
const maxUnnamedAge = 8 * 24 * time.Hour

// searchBackups offers the usable backups of a cluster to accept, newest first, until it takes one.
func (g *gathering) searchBackups(ctx context.Context, v *backup.Vault, of catalog.Cluster, accept func(backup.Candidate) (bool, error)) error {
	all, err := fetch.BackupsOf(ctx, v, of)
	if err != nil {
		return err
	}
	all = slices.DeleteFunc(all, func(c backup.Candidate) bool { return !c.Usable() })
	slices.SortStableFunc(all, func(a, b backup.Candidate) int { return b.Created.Compare(a.Created) })
	for _, c := range all {
		switch found, err := accept(c); {
		case ctx.Err() != nil:
			return ctx.Err()
		case found && time.Since(c.Created) > maxUnnamedAge:
			return i18n.WithHint(noCandidate{i18n.Errorf("the last backup with an earlier version is %s old, so it may be from before another upgrade", i18n.Ago(time.Since(c.Created)))},
				"if you do mean Kubernetes %s, run `%s`", g.earlier.Version, g.choices.Downgrade.Command())
		case found:
			g.w.Progress.Print("backup %s is the last one from before the upgrade", c.ID)
			return nil
		case err != nil:
			g.w.Progress.Print("skipping backup %s: %s", c.ID, err)
		}
	}
	return i18n.WithHint(noCandidate{i18n.Errorf("no usable backup has an earlier version than the cluster")}, "`salvor vault ls` lists the backups; name one to use it")
}

// nodesToAsk returns the hosts of the reachable nodes that have no proposal yet. No plan uses one that was reset.
func (g *gathering) nodesToAsk() (hosts []string) {
	for _, n := range g.fleet.Config.Kubernetes.Nodes {
		seen, _ := g.Facts.Host(n.Host)
		asked := slices.ContainsFunc(g.choices.Setups, func(p hostfiles.Downgrade) bool { return p.Host == n.Host })
		if seen.Reached.OK && len(seen.ResetFiles()) == 0 && !asked {
			hosts = append(hosts, n.Host)
		}
	}
	return hosts
}

// askForSetups asks the nodes what they have to change, and copies the new files to it.
func (g *gathering) askForSetups(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, workflow.SurveyTimeout)
	defer cancel()
	cfg, nodes := g.fleet.Config, g.nodesToAsk()
	proposals := make([]hostfiles.Downgrade, len(nodes))
	var group errgroup.Group
	group.SetLimit(plan.BatchSize)
	for i, host := range nodes {
		group.Go(func() error {
			h, err := g.fleet.Host(host)
			if err == nil {
				proposals[i], err = h.ProposeDowngrade(ctx, cfg, g.earlier)
			}
			if err != nil {
				return i18n.Errorf("%w: %w", plan.ErrRefused, rpc.WithHost(host, err))
			}
			return nil
		})
	}
	if err := group.Wait(); err != nil {
		return err
	}
	g.choices.Setups = slices.Concat(g.choices.Setups, proposals)
	return g.stageSetups(ctx, proposals)
}

func (g *gathering) stageSetups(ctx context.Context, proposals []hostfiles.Downgrade) error {
	proposals = slices.DeleteFunc(slices.Clone(proposals), func(p hostfiles.Downgrade) bool { return len(p.Files) == 0 })
	if len(proposals) == 0 {
		return nil
	}
	if err := g.createCase(); err != nil {
		return err
	}
	for _, p := range proposals {
		h, err := g.fleet.Host(p.Host)
		if err == nil {
			err = run.StageFiles(ctx, h, g.choices.Case, p.Files)
		}
		if err != nil {
			return rpc.WithHost(p.Host, err)
		}
	}
	return nil
}

// stageDataBeforeUpgrade replays the shipped log on a backup, up to the first changed component. If the log
// cannot be used, the source is the backup alone.
func (g *gathering) stageDataBeforeUpgrade(ctx context.Context, alone, withLog cluster.Source) error {
	if g.Source = withLog; withLog == alone {
		return nil
	}
	g.w.Progress.Print("the upgrade began at %s", g.upgradeBegan().Format(time.RFC3339))
	err := g.stage(ctx, withLog, g.copyToHost)
	if err == nil {
		err = g.checkStagedVersion()
	}
	if err != nil && ctx.Err() == nil {
		g.w.Progress.Print("using the backup without the shipped log: %s", err)
		g.Source = alone
	}
	return ctx.Err()
}

// checkStagedVersion requires that the staged source shows no API server of a later minor version than the backup's.
func (g *gathering) checkStagedVersion() error {
	h, _ := g.Facts.Host(g.Source.Host)
	i := slices.IndexFunc(h.Snapshots, func(s cluster.SnapshotFacts) bool { return s.Path == g.Source.Name && s.Hazards.OK })
	if i < 0 {
		return i18n.Errorf("the objects of the result could not be checked")
	}
	if newest := upgrade.Newest(h.Snapshots[i].Hazards.Value.APIServerVersions); cluster.CompareVersions(newest, cluster.Minor(g.earlier.Version)) > 0 {
		return i18n.Errorf("an API server of %s had already run by then", newest)
	}
	return nil
}
