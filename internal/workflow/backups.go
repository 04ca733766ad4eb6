package workflow

import (
	"context"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/backup/pitr"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/host/transport"
	"github.com/salvor-project/salvor/internal/vault"
	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/vault/retention"
	"github.com/salvor-project/salvor/internal/workflow/fetch"
)

// withBackups adds the vault's backups to an observation if the members may lack data that the
// vault has, and then diagnoses again.
func (w *Workflow) withBackups(ctx context.Context, f *rpc.Fleet, listed *listedVault, s Observation, budget time.Duration) Observation {
	if listed.cfg.Vault == nil {
		return s
	}
	switch c, _ := s.Diagnosis.Chosen(); {
	case needsBackup(s) || c.Kind == selection.FromPages:
	case c.Kind == selection.FromQuorum:
		newest, behind := w.revisionInVault(ctx, f, listed, s)
		if !behind {
			return s
		}
		s.Facts.Identity.Value.Revision, s.Facts.Identity.Value.RevisionIn = newest.Revision, cluster.VaultSource(newest.ID).String()
	default:
		return w.withNewest(ctx, listed, s, budget/2)
	}
	if listed.timedOut && s.Facts.Identity.Value.Revision == 0 {
		listed.extend(ctx, budget)
		s.Facts.Identity = w.identityIn(listed)
	}
	all, down, err := w.backups(ctx, listed, s)
	s.Facts.Backups, s.Facts.BackupsDown = cluster.From(all, err), down
	s.Diagnosis = diagnose.Diagnose(s.Facts)
	return s
}

// withNewest compares the data dirs of a stopped cluster with the newest data in the vault: the
// end of the shipped log, or the last backup. The data dirs may be older than that.
func (w *Workflow) withNewest(ctx context.Context, listed *listedVault, s Observation, budget time.Duration) Observation {
	c, chosen := s.Diagnosis.Chosen()
	if !chosen {
		c, _ = s.Diagnosis.Waiting()
	}
	if c.Kind != selection.FromDisks && c.Kind != selection.FromSurvivor && s.Diagnosis.Scenario != diagnose.Rewound {
		return s
	}
	ships := listed.cfg.Vault.Log.Every > 0
	// If the members only need to be started, do not wait for a slow vault unless it may have a
	// shipped log. That is unknown for a vault given by flags.
	if byFlags := listed.cfg.Vault.SigningKey == ""; c.Kind != selection.FromDisks || ships || byFlags {
		listed.extend(ctx, budget)
	}
	all, down, err := w.backups(ctx, listed, s)
	newest := slices.DeleteFunc(slices.Clone(all), func(b cluster.BackupFacts) bool { return b.LastIndex == 0 || b.Superseded })
	if b := lastBackup(all, s.Diagnosis.ClusterID.Value.String()); len(newest) == 0 && c.Revision.OK && b.Revision > c.Revision.Value {
		newest = append(newest, b)
	}
	allResponded := err == nil && len(down) == 0
	// With WAL shipping, a target that is down may hold newer data, so the diagnosis must see that.
	if nothingNewer := len(newest) == 0 && (!ships || allResponded); nothingNewer {
		if !allResponded {
			w.Progress.Print("some vault targets did not respond, so the data dirs were not compared with the newest backup")
		}
		return s
	}
	if s.Facts.BackupsDown = down; len(newest) > 0 || err != nil {
		s.Facts.Backups = cluster.From(newest, err)
	}
	if s.Diagnosis = diagnose.Diagnose(s.Facts); s.Diagnosis.Level.Data == diagnose.D2 { // a backup may be even newer
		s.Facts.Backups = cluster.Is(all)
		s.Diagnosis = diagnose.Diagnose(s.Facts)
	}
	return s
}

// lastBackup returns the newest backup of an etcd cluster. Earlier ones may have higher
// revisions, from a history that a restore has ended.
func lastBackup(all []cluster.BackupFacts, clusterID string) (last cluster.BackupFacts) {
	for _, b := range all {
		if b.ClusterID == clusterID && !b.Failed && !b.Superseded && b.Created.After(last.Created) {
			last = b
		}
	}
	return last
}

// backups describes the end of the shipped log, followed by the listed backups under this
// cluster's name. down names the targets that did not respond. An error means that nothing is
// known about the vault's contents.
func (w *Workflow) backups(ctx context.Context, listed *listedVault, s Observation) (found []cluster.BackupFacts, down []string, err error) {
	if listed.err != nil {
		return nil, nil, listed.err
	}
	listed.vault.Home = HomeOf(s)
	all := listed.Candidates(listed.vault.Home)
	if len(all) == 0 {
		return nil, listed.Down, whyEmpty(listed.Listing)
	}
	ctx, cancel := context.WithTimeout(ctx, w.ObserveTimeout())
	defer cancel()
	if contenders := backup.Contenders(all); len(contenders) > 0 {
		return append(contestedEnds(ctx, listed, contenders), factsOf(all)...), listed.Down, nil
	}
	log := pitr.Of(listed.vault, listed.Listing)
	expected := s.Facts.ExpectedIdentity()
	accepted := expected.Backup != "" && !selection.HoldsUnexpected(s.Facts)
	if uid := expected.KubeSystemUID; (accepted || listed.vault.Home.ClusterID == "") && backedUp(all, uid) {
		log.Only(func(c backup.Candidate) bool { return c.Cluster.KubeSystemUID == uid })
	} else if i := slices.IndexFunc(all, func(c backup.Candidate) bool { return c.Cluster.ID == listed.vault.Home.ClusterID }); i >= 0 {
		log.Only(fetch.SameCluster(all[i].Cluster))
	}
	return append(w.logEnd(ctx, log), factsOf(all)...), listed.Down, nil
}

func backedUp(all []backup.Candidate, uid string) bool {
	return uid != "" && slices.ContainsFunc(all, func(c backup.Candidate) bool { return c.Cluster.KubeSystemUID == uid })
}

// HomeOf describes the observed cluster, to distinguish its backups from others with the same name.
func HomeOf(s Observation) retention.Home {
	home := backup.HomeOf(s.Facts.Config)
	// A replacement may have the same cluster ID as the real cluster.
	if id := s.Diagnosis.ClusterID; id.OK && !s.Diagnosis.Replaced() {
		home.ClusterID = id.Value.String()
	}
	return home
}

// whyEmpty returns why a vault that is not empty has no backup under the cluster's name.
func whyEmpty(l backup.Listing) error {
	if err := rejectedBackups(l.Catalogue.Problems); err != nil {
		return err
	}
	others := map[string]bool{}
	for _, e := range l.Catalogue.Entries {
		if name := e.Manifest.Cluster.Name; name != l.Name && name != "" {
			others[name] = true
		}
	}
	if len(others) == 0 {
		return nil
	}
	return i18n.Errorf("the vault has no backup of cluster %s, only of %s: check the cluster name in salvor.yaml", l.Name, strings.Join(slices.Sorted(maps.Keys(others)), ", "))
}

// rejectedBackups returns an error that lists the backups with a damaged, forged, misplaced or
// missing manifest, or nil if there are none.
func rejectedBackups(problems []vault.Problem) error {
	var all []i18n.Text
	for _, p := range problems {
		switch p.Code {
		case vault.ManifestDamaged, vault.ManifestForged, vault.ManifestMisplaced, vault.Orphan:
			all = append(all, backup.ProblemText(p))
		}
	}
	if len(all) == 0 {
		return nil
	}
	return i18n.Errorf("no trusted backup found: %s", i18n.Join(all, " "))
}

func factsOf(all []backup.Candidate) (out []cluster.BackupFacts) {
	for _, c := range all {
		out = append(out, backupFacts(c))
	}
	return out
}

func backupFacts(c backup.Candidate) cluster.BackupFacts {
	b := cluster.BackupFacts{ID: c.ID, Created: c.Created, Revision: c.Revision, Failed: c.Failed, Salvaged: c.Salvaged,
		Here: c.Here, Away: c.Away, Fetch: c.Fetch, Bytes: c.Bytes, SHA256: c.SHA256, Superseded: c.Superseded(),
		Untrusted: c.Trust != catalog.TrustConfigured, ClusterID: c.Cluster.ID, KubeSystemUID: c.Cluster.KubeSystemUID,
		Foreign: c.Origin().Excluded(), Contested: c.Origin() == retention.Contested}
	if b.Foreign || b.Contested {
		b.Machines = c.Location()
	}
	if c.Proven != nil {
		b.Proven = c.Proven.When
	}
	b.MissingText = backup.NoteTexts(c.Missing)
	b.Missing = i18n.Strings(b.MissingText)
	return b
}

// stagingHost chooses the host to which a backup is fetched. If the operator named no source, it
// prefers the host with the most advanced WAL that lacks a db: that WAL can be replayed onto the
// backup only there. Otherwise it is the first member's host that was reached.
func stagingHost(fleet *rpc.Fleet, f cluster.Facts, sourceNamed bool) (cluster.Host, error) {
	if host, ok := fleet.Config.Host(diagnose.HostOfLogWithoutDB(f)); ok && !sourceNamed {
		return host, nil
	}
	for _, m := range f.Config.Members {
		if h, ok := f.Host(m.Host); ok && h.Reached.OK {
			host, _ := fleet.Config.Host(m.Host)
			return host, nil
		}
	}
	return cluster.Host{}, i18n.WithHint(i18n.Errorf("cannot copy the backup: no etcd host is reachable"), "start at least one of the hosts, then try again")
}

// stageBackup copies a backup's snapshot to a host, and returns its path there and its creation
// time. The snapshot is streamed from the vault and hashed on the host, so nothing is stored on the
// coordinator. The host then runs all the checks that a recovery needs. Later steps reuse the
// result as long as the file is unchanged.
func (w *Workflow) stageBackup(ctx context.Context, fleet *rpc.Fleet, to cluster.Host, caseName, id string, s Observation) (path string, created time.Time, err error) {
	var t fetch.Transfer
	if w.Progress.Fetching != nil {
		t.Show = w.Progress.Fetching()
	}
	v, err := backup.OpenVault(fleet.Config, backup.Options{Progress: t.Moved})
	if err != nil {
		return "", created, err
	}
	defer v.Close()
	v.Home = HomeOf(s)
	want := fetch.Choice{Name: id, Any: true}
	if expected := s.Facts.Identity.Value; id == "newest" && expected.Backup != "" {
		want = fetch.Choice{Of: catalog.Cluster{Name: fleet.Config.Cluster, KubeSystemUID: expected.KubeSystemUID}}
	} else if id == "newest" {
		newest, err := v.Choose(ctx, id, fleet.Config.Cluster, time.Now())
		if err != nil {
			return "", created, err
		}
		want.Name = newest.ID
	}
	c, err := fetch.Choose(ctx, w.Progress, v, want)
	if err != nil {
		return "", created, err
	}
	id = c.ID
	in, err := v.Incoming(c)
	if err != nil {
		return "", created, err
	}
	w.Progress.Print("fetching backup %s (%s) from the vault to %s …", id, i18n.Size(c.Fetch), to.Name)
	t.Expect(c)
	begin := time.Now()
	path = filepath.Join(to.FetchedPath(), caseName, id+".db")
	err = w.UploadSnapshot(ctx, fleet, to.Name, transport.Content{Size: in.Size, SHA256: in.SHA256, Open: in.Open}, path, func() {
		w.Progress.Print("fetched %s from %s in %s; it is kept at %s on %s until `salvor cleanup %s`",
			i18n.Size(in.Size), backup.Sources(in.Fetched()), i18n.Took(time.Since(begin)), path, to.Name, caseName)
	})
	if err != nil {
		return "", created, fetch.Advise(i18n.Errorf("copy backup %s to %s: %w", id, to.Name, err))
	}
	return path, c.Created, nil
}

// UploadSnapshot stores a snapshot on a host, calls arrived, and has the host check the file.
func (w *Workflow) UploadSnapshot(ctx context.Context, fleet *rpc.Fleet, to string, c transport.Content, path string, arrived func()) error {
	h, err := fleet.Host(to)
	if err != nil {
		return err
	}
	client, err := h.Client(ctx)
	if err != nil {
		return err
	}
	stored, err := client.PutContent(ctx, c, path, nil)
	if err != nil {
		return err
	}
	arrived()
	notice := time.AfterFunc(progressDelay, func() { w.Progress.Print("checking the snapshot on %s …", to) })
	defer notice.Stop()
	if err := h.InspectFetched(ctx, fleet.Config, path, stored); err != nil {
		if ctx.Err() != nil {
			return err
		}
		w.Progress.Print("%s will check the snapshot again before using it: %s", to, err)
	}
	return nil
}
