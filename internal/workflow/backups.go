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
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/host/transport"
	"github.com/salvor-project/salvor/internal/vault"
	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/vault/policy"
)

// withBackups adds the vault's backups to an observation if the members may lack data that the
// vault has, and then diagnoses again.
func (w *Workflow) withBackups(ctx context.Context, f *rpc.Fleet, listed *listedVault, s Seen, budget time.Duration) Seen {
	if listed.cfg.Vault == nil {
		return s
	}
	switch c, _ := s.Diagnosis.Chosen(); {
	case onlyBackups(s) || c.Kind == diagnose.FromPages:
	case c.Kind == diagnose.FromQuorum:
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

// withNewest holds the disks of a cluster that stands still against the newest that the vault
// has of it, the end of its shipped log or its last backup: they may be behind that.
func (w *Workflow) withNewest(ctx context.Context, listed *listedVault, s Seen, budget time.Duration) Seen {
	c, chosen := s.Diagnosis.Chosen()
	if !chosen {
		c, _ = s.Diagnosis.Waiting()
	}
	if c.Kind != diagnose.FromDisks && c.Kind != diagnose.FromSurvivor && s.Diagnosis.Scenario != diagnose.Rewound {
		return s
	}
	ships := listed.cfg.Vault.Log.Every > 0
	// Members that only have to be started do not wait for a slow vault, unless it may have a
	// log. A vault that is given by flags does not tell whether it has one.
	if byFlags := listed.cfg.Vault.SigningKey == ""; c.Kind != diagnose.FromDisks || ships || byFlags {
		listed.extend(ctx, budget)
	}
	all, down, err := w.backups(ctx, listed, s)
	newest := slices.DeleteFunc(slices.Clone(all), func(b cluster.BackupFacts) bool { return b.LastIndex == 0 || b.Superseded })
	if b := lastBackup(all, s.Diagnosis.ClusterID.Value.String()); len(newest) == 0 && c.Revision.OK && b.Revision > c.Revision.Value {
		newest = append(newest, b)
	}
	if heard := err == nil && len(down) == 0; len(newest) == 0 && (!ships || heard) {
		if !heard {
			w.tell("not all of the vault has answered: the disks were not held against its newest backup")
		}
		return s
	}
	if s.Facts.BackupsDown = down; len(newest) > 0 || err != nil {
		s.Facts.Backups = cluster.From(newest, err)
	}
	if s.Diagnosis = diagnose.Diagnose(s.Facts); s.Diagnosis.Level.Data == diagnose.D2 { // a backup may be newer still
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

// backups describes the listed backups of this cluster's name, after the end of their log, and
// names the targets that did not answer. An error says that nothing is known of the vault.
func (w *Workflow) backups(ctx context.Context, listed *listedVault, s Seen) (found []cluster.BackupFacts, down []string, err error) {
	if listed.err != nil {
		return nil, nil, listed.err
	}
	listed.vault.Home = homeOf(s)
	all := listed.Candidates(listed.vault.Home)
	if len(all) == 0 {
		return nil, listed.Down, whyEmpty(listed.Listing)
	}
	ctx, cancel := context.WithTimeout(ctx, w.budget())
	defer cancel()
	if contenders := backup.Contenders(all); len(contenders) > 0 {
		return append(contestedEnds(ctx, listed, contenders), factsOf(all)...), listed.Down, nil
	}
	log := pitr.Of(listed.vault, listed.Listing)
	expected := s.Facts.ExpectedIdentity()
	accepted := expected.Backup != "" && !diagnose.HoldsUnexpected(s.Facts)
	if uid := expected.KubeSystemUID; (accepted || listed.vault.Home.ClusterID == "") && backedUp(all, uid) {
		log.Only(func(c backup.Candidate) bool { return c.Cluster.KubeSystemUID == uid })
	} else if i := slices.IndexFunc(all, func(c backup.Candidate) bool { return c.Cluster.ID == listed.vault.Home.ClusterID }); i >= 0 {
		log.Only(sameCluster(all[i].Cluster))
	}
	return append(w.logEnd(ctx, log), factsOf(all)...), listed.Down, nil
}

func backedUp(all []backup.Candidate, uid string) bool {
	return uid != "" && slices.ContainsFunc(all, func(c backup.Candidate) bool { return c.Cluster.KubeSystemUID == uid })
}

// homeOf describes the observed cluster, for telling its backups from others of its name.
func homeOf(s Seen) policy.Home {
	home := backup.HomeOf(s.Facts.Config)
	// A replacement may have the same cluster ID as the real cluster.
	if id := s.Diagnosis.ClusterID; id.OK && !s.Diagnosis.Replaced() {
		home.ClusterID = id.Value.String()
	}
	return home
}

// whyEmpty returns why a vault that is not empty has no backup under the cluster's name.
func whyEmpty(l backup.Listing) error {
	if err := unbelieved(l.Catalogue.Problems); err != nil {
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
	return i18n.Errorf("it holds no backup of a cluster %s, but of %s: is that its name in salvor.yaml?", l.Name, strings.Join(slices.Sorted(maps.Keys(others)), ", "))
}

// unbelieved names what lies in a vault and would be a backup, were it right.
func unbelieved(problems []vault.Problem) error {
	var all []string
	for _, p := range problems {
		switch p.Code {
		case vault.ManifestDamaged, vault.ManifestForged, vault.ManifestMisplaced, vault.Orphan:
			all = append(all, backup.ProblemText(p).String())
		}
	}
	if len(all) == 0 {
		return nil
	}
	return i18n.Errorf("no backup in it is believed: %s", strings.Join(all, " "))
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
		Foreign: c.Origin().Excluded(), Contested: c.Origin() == policy.Contested}
	if b.Foreign || b.Contested {
		b.Machines = c.Machines()
	}
	if c.Proven != nil {
		b.Proven = c.Proven.When
	}
	for _, n := range c.Missing {
		b.Missing = append(b.Missing, backup.NoteText(n).String())
	}
	return b
}

// landing chooses the host to which a backup is fetched. If the operator named no source, it
// prefers the host with the most advanced WAL that lacks a db: that WAL can be replayed onto the
// backup only there. Otherwise it is the first member's host that was reached.
func landing(fleet *rpc.Fleet, f cluster.Facts, sourceNamed bool) (cluster.Host, error) {
	if host, ok := fleet.Config.Host(diagnose.HostOfLogWithoutDB(f)); ok && !sourceNamed {
		return host, nil
	}
	for _, m := range f.Config.Members {
		if h, ok := f.Host(m.Host); ok && h.Reached.OK {
			host, _ := fleet.Config.Host(m.Host)
			return host, nil
		}
	}
	return cluster.Host{}, i18n.WithHint(i18n.Errorf("no member's machine can be reached to put a backup on"), "bring one up, then again")
}

// bring puts a backup's snapshot on a machine and gives its path and time. It goes
// there while it is fetched, and is digested where it is stored: nothing lies
// here. Then it is checked there, once for all that a recovery asks of it; no
// later step reads all of it again while nobody touches it.
func (w *Workflow) bring(ctx context.Context, fleet *rpc.Fleet, to cluster.Host, caseName, id string, s Seen) (path string, created time.Time, err error) {
	var t Transfer
	if w.Fetching != nil {
		t.Show = w.Fetching()
	}
	v, err := OpenVault(fleet.Config, backup.Options{Progress: t.Moved})
	if err != nil {
		return "", created, err
	}
	defer v.Close()
	v.Home = homeOf(s)
	want := Choice{Name: id, Any: true}
	if expected := s.Facts.Identity.Value; id == "newest" && expected.Backup != "" {
		want = Choice{Of: catalog.Cluster{Name: fleet.Config.Cluster, KubeSystemUID: expected.KubeSystemUID}}
	} else if id == "newest" {
		newest, err := v.Choose(ctx, id, fleet.Config.Cluster, time.Now())
		if err != nil {
			return "", created, err
		}
		want.Name = newest.ID
	}
	c, err := w.ChooseBackup(ctx, v, want)
	if err != nil {
		return "", created, err
	}
	id = c.ID
	in, err := v.Incoming(c)
	if err != nil {
		return "", created, err
	}
	w.tell("fetching backup %s (%s) from the vault to %s …", id, i18n.Size(c.Fetch), to.Name)
	t.Expect(c)
	begin := time.Now()
	path = filepath.Join(to.Fetched(), caseName, id+".db")
	err = w.land(ctx, fleet, to.Name, transport.Content{Size: in.Size, SHA256: in.SHA256, Open: in.Open}, path, func() {
		w.tell("fetched %s from %s in %s; it lies in %s on %s until `salvor cleanup %s`",
			i18n.Size(in.Size), backup.Sources(in.Fetched()), i18n.Took(time.Since(begin)), path, to.Name, caseName)
	})
	if err != nil {
		return "", created, AdviseFetch(i18n.Errorf("put backup %s on %s: %w", id, to.Name, err))
	}
	return path, c.Created, nil
}

// land stores a snapshot on a machine, says so, and has it checked there.
func (w *Workflow) land(ctx context.Context, fleet *rpc.Fleet, to string, c transport.Content, path string, arrived func()) error {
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
	notice := time.AfterFunc(silence, func() { w.tell("checking it on %s …", to) })
	defer notice.Stop()
	if err := h.Land(ctx, fleet.Config, path, stored); err != nil {
		if ctx.Err() != nil {
			return err
		}
		w.tell("%s looks at it again before it is used: %s", to, err)
	}
	return nil
}

// backupsOf returns the backups of a cluster, found by its name where its UID is not known.
func backupsOf(ctx context.Context, v *backup.Vault, of catalog.Cluster) ([]backup.Candidate, error) {
	all, _, _, err := v.Candidates(ctx, of, time.Now())
	if err != nil {
		return nil, err
	}
	return backup.Own(slices.DeleteFunc(all, func(c backup.Candidate) bool { return c.Cluster.Name != of.Name }))
}
