package workflow

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/backup/pitr"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
	"github.com/salvor-project/salvor/internal/engine/observe"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/vault"
	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/vault/remote"
	"github.com/salvor-project/salvor/internal/vault/retention"
	"github.com/salvor-project/salvor/internal/workflow/fetch"
)

// listedVault is the listing of the vault that one observation uses for all its queries.
// The vault stays open, so that the end of the log can be read.
type listedVault struct {
	backup.Listing
	w     *Workflow
	cfg   cluster.Config
	vault *backup.Vault
	// err is set if nothing is known of the vault, which is not the same as an empty one.
	err error
	// timedOut is true if a target did not respond within limit.
	timedOut bool
	limit    time.Duration
}

// observeWithVault observes the hosts and lists the vault at the same time. The vault gets a
// quarter of the timeout, so that it cannot delay the diagnosis of a healthy cluster for long.
func (w *Workflow) observeWithVault(ctx context.Context, f *rpc.Fleet, hashes observe.Hashes) (cluster.Facts, *listedVault) {
	listed, cfg, budget := make(chan *listedVault, 1), f.Config, w.ObserveTimeout()
	if backup.UsesHosts(cfg) {
		// Observe first, so that the listing waits neither for a host that is down nor for the binary's upload.
		facts := f.Observe(ctx, time.Now(), budget, hashes)
		remote.Observed(ctx, facts)
		return facts, listVault(ctx, w, cfg, budget/4)
	}
	go func() { listed <- listVault(ctx, w, cfg, budget/4) }()
	facts := f.Observe(ctx, time.Now(), budget, hashes)
	return facts, <-listed
}

// listVault lists the configured vault, if there is one. The caller closes the result.
func listVault(ctx context.Context, w *Workflow, cfg cluster.Config, limit time.Duration) *listedVault {
	l := &listedVault{w: w, cfg: cfg, limit: limit}
	if cfg.Vault == nil {
		return l
	}
	begin := time.Now()
	if l.vault, l.err = backup.OpenVault(cfg, backup.Options{ListWithin: limit}); l.err == nil {
		l.Listing, l.err = l.vault.ListCluster(ctx, cfg.Cluster)
	}
	l.timedOut = (l.err != nil || len(l.Down) > 0) && time.Since(begin) >= limit
	return l
}

// relistIfTimedOut lists the vault again with a longer limit, if a target ran out of time.
func (l *listedVault) relistIfTimedOut(ctx context.Context, limit time.Duration) {
	if l.timedOut && limit > l.limit {
		l.close()
		*l = *listVault(ctx, l.w, l.cfg, limit)
	}
}

func (l *listedVault) close() {
	if l.vault != nil {
		_ = l.vault.Close() // it was only read
	}
}

// withBackups adds the vault's backups to an observation if the members may lack data that the
// vault has, and then diagnoses again.
func (l *listedVault) withBackups(ctx context.Context, f *rpc.Fleet, s Observation, budget time.Duration) Observation {
	if l.cfg.Vault == nil {
		return s
	}
	c, _ := s.Diagnosis.Chosen()
	switch {
	case needsBackup(s) || c.Kind == selection.FromPages: // all backups are candidates
	case c.Kind == selection.FromQuorum: // the cluster is serving, but may have been set back in time
		newest, behind := l.revisionInVault(ctx, f, s)
		if !behind {
			return s
		}
		s.Facts.Identity.Value.Revision, s.Facts.Identity.Value.RevisionIn = newest.Revision, cluster.VaultSource(newest.ID).String()
	default:
		return l.compareWithNewest(ctx, s, budget/2)
	}
	if l.timedOut && s.Facts.Identity.Value.Revision == 0 {
		l.relistIfTimedOut(ctx, budget)
		s.Facts.Identity = l.identity()
	}
	all, down, err := l.backupFacts(ctx, s)
	s.Facts.Backups, s.Facts.BackupsDown = cluster.From(all, err), down
	s.Diagnosis = diagnose.Diagnose(s.Facts)
	return s
}

// compareWithNewest compares the data dirs of a stopped cluster with the newest data in the vault: the
// end of the shipped log, or the last backup. The data dirs may be older than that.
func (l *listedVault) compareWithNewest(ctx context.Context, s Observation, budget time.Duration) Observation {
	c, chosen := s.Diagnosis.Chosen()
	if !chosen {
		c, _ = s.Diagnosis.Waiting()
	}
	if c.Kind != selection.FromDisks && c.Kind != selection.FromSurvivor && s.Diagnosis.Scenario != diagnose.Rewound {
		return s
	}
	shipsWAL := l.cfg.Vault.Log.Every > 0
	// If the members only need to be started, do not wait for a slow vault unless it may have a
	// shipped log. That is unknown for a vault given by flags.
	if givenByFlags := l.cfg.Vault.SigningKey == ""; c.Kind != selection.FromDisks || shipsWAL || givenByFlags {
		l.relistIfTimedOut(ctx, budget)
	}
	all, down, err := l.backupFacts(ctx, s)
	newest := slices.DeleteFunc(slices.Clone(all), func(b cluster.BackupFacts) bool { return b.LastIndex == 0 || b.Superseded }) // only the end of the log has an index
	if b := lastBackup(all, s.Diagnosis.ClusterID.Value.String()); len(newest) == 0 && c.Revision.OK && b.Revision > c.Revision.Value {
		newest = append(newest, b)
	}
	allResponded := err == nil && len(down) == 0
	// With WAL shipping, a target that is down may hold newer data, so the diagnosis must see that.
	if nothingNewer := len(newest) == 0 && (!shipsWAL || allResponded); nothingNewer {
		if !allResponded {
			l.w.Progress.Print("some vault targets did not respond, so the data dirs were not compared with the newest backup")
		}
		return s
	}
	s.Facts.BackupsDown = down
	if len(newest) > 0 || err != nil {
		s.Facts.Backups = cluster.From(newest, err)
	}
	s.Diagnosis = diagnose.Diagnose(s.Facts)
	if s.Diagnosis.Level.Data == diagnose.D2 { // a backup may be even newer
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

// backupFacts describes the end of the shipped log, followed by the listed backups under this
// cluster's name. down names the targets that did not respond. An error means that nothing is
// known about the vault's contents.
func (l *listedVault) backupFacts(ctx context.Context, s Observation) (found []cluster.BackupFacts, down []string, err error) {
	if l.err != nil {
		return nil, nil, l.err
	}
	l.vault.Home = HomeOf(s)
	all := l.Candidates(l.vault.Home)
	if len(all) == 0 {
		return nil, l.Down, whyEmpty(l.Listing)
	}
	ctx, cancel := context.WithTimeout(ctx, l.w.ObserveTimeout())
	defer cancel()
	if contenders := backup.Contenders(all); len(contenders) > 0 {
		return append(l.contestedEnds(ctx, contenders), factsOfBackups(all)...), l.Down, nil
	}
	log := pitr.Of(l.vault, l.Listing)
	// Use only the log of the expected Kubernetes cluster, or else of the one that the members hold.
	expected := s.Facts.ExpectedIdentity()
	accepted := expected.Backup != "" && !selection.HoldsUnexpected(s.Facts)
	if uid := expected.KubeSystemUID; (accepted || l.vault.Home.ClusterID == "") && hasBackupOf(all, uid) {
		log.Only(func(c backup.Candidate) bool { return c.Cluster.KubeSystemUID == uid })
	} else if i := slices.IndexFunc(all, func(c backup.Candidate) bool { return c.Cluster.ID == l.vault.Home.ClusterID }); i >= 0 {
		log.Only(fetch.SameCluster(all[i].Cluster))
	}
	return append(l.logEndFacts(ctx, log), factsOfBackups(all)...), l.Down, nil
}

func hasBackupOf(all []backup.Candidate, uid string) bool {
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
	return i18n.Errorf("the vault has no backup of cluster %s, only of %s: check the cluster name in salvor.yaml or --name", l.Name, strings.Join(slices.Sorted(maps.Keys(others)), ", "))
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

func factsOfBackups(all []backup.Candidate) (out []cluster.BackupFacts) {
	for _, c := range all {
		out = append(out, factsOfBackup(c))
	}
	return out
}

func factsOfBackup(c backup.Candidate) cluster.BackupFacts {
	b := cluster.BackupFacts{ID: c.ID, Created: c.Created, Revision: c.Revision, Failed: c.Failed, Salvaged: c.Salvaged,
		OnlineTargets: c.Here, OfflineTargets: c.Away, DownloadBytes: c.Fetch, Bytes: c.Bytes, SHA256: c.SHA256, Superseded: c.Superseded(),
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

// verifyLogFor is how long a diagnosis looks for damage in the shipped log. A replay finds
// the rest.
const verifyLogFor = 2 * time.Second

// logEndFacts describes the end of the shipped log as if it were a backup. It returns nil if there is none.
func (l *listedVault) logEndFacts(ctx context.Context, log *pitr.Log) []cluster.BackupFacts {
	log.Remark = l.w.Progress.Print
	verify, cancel := context.WithTimeout(ctx, verifyLogFor)
	defer cancel()
	end, err := log.ReadableEnd(ctx, verify)
	if err != nil {
		if !errors.Is(err, pitr.ErrOutOfRange) {
			l.w.Progress.Print("the shipped log is newer than the backups, but cannot be read: %s", err)
		}
		return nil
	}
	if end.Base.Superseded() {
		return nil
	}
	b := factsOfLogEnd(pitr.Newest, end)
	b.LastTerm, b.LastIndex, b.Superseded = end.Term, end.Index, end.Superseded
	return []cluster.BackupFacts{b}
}

// contestedEnds describes the end of each contender's log, so that the operator can name it.
func (l *listedVault) contestedEnds(ctx context.Context, contenders []backup.Candidate) (ends []cluster.BackupFacts) {
	log := pitr.Of(l.vault, l.Listing)
	for _, c := range contenders {
		log.OnlyBackup(c.ID)
		if end, err := log.End(ctx); err == nil {
			ends = append(ends, factsOfLogEnd(c.ID+"@end", end))
		}
	}
	return ends
}

func factsOfLogEnd(id string, end pitr.End) cluster.BackupFacts {
	b := factsOfBackup(end.Base)
	b.ID, b.SHA256, b.Created, b.Revision = id, "", end.At, max(b.Revision, end.Revision)
	return b
}

// revisionInVault returns the newest backup or end of the log, and whether it has writes that the
// running cluster lacks. It may have been written after the members were observed, so they are
// asked again before that is concluded.
func (l *listedVault) revisionInVault(ctx context.Context, f *rpc.Fleet, s Observation) (cluster.BackupFacts, bool) {
	id := s.Diagnosis.ClusterID.Value
	var live cluster.LiveMember
	for _, h := range s.Facts.Hosts {
		for _, m := range h.Members {
			if own := m.Live.Value; own.ClusterID == id {
				live.Index, live.Revision = max(live.Index, own.Index), max(live.Revision, own.Revision)
			}
		}
	}
	// A restore by hand usually changes the etcd cluster ID, and may raise the revision.
	byHand, backedUpAs := diagnose.RestoredByHand(s.Facts), id.String()
	if byHand {
		backedUpAs = backedUpClusterID(l.Listing, s.Facts, id, live.Revision)
	}
	lacks := func(m cluster.LiveMember, revision int64) bool {
		return revision > m.Revision || byHand && cluster.HiddenByBump(m.Revision, revision)
	}
	revision, index := l.End(backedUpAs)
	mayBeBehind := func(m cluster.LiveMember) bool {
		otherLog := index > 0 && backedUpAs != id.String() // its indexes cannot be compared
		return lacks(m, revision) || index > m.Index || otherLog
	}
	if !mayBeBehind(live) {
		return cluster.BackupFacts{}, false
	}
	ctx, cancel := context.WithTimeout(ctx, l.w.ObserveTimeout()/4)
	defer cancel()
	_, _, live, err := backup.BestLiveMember(ctx, f)
	if err != nil || live.ClusterID != id || !mayBeBehind(live) {
		return cluster.BackupFacts{}, false
	}
	all, _, _ := l.backupFacts(ctx, s)
	newest := lastBackup(all, backedUpAs)
	return newest, !newest.Untrusted && lacks(live, newest.Revision)
}

// backedUpClusterID returns the etcd cluster ID in the newest backup of a cluster that was restored
// by hand and now has currentID. It returns currentID instead if that backup is of a rebuild by
// Salvor that was rolled back, which shows in the cluster being back at an earlier ID and revision.
func backedUpClusterID(l backup.Listing, f cluster.Facts, currentID cluster.ID, revision int64) string {
	newest := l.ClusterIDOf(f.Identity.Value.Backup)
	built := slices.ContainsFunc(f.Hosts, func(h cluster.HostFacts) bool {
		return slices.ContainsFunc(h.BuiltClusters, func(b cluster.ID) bool { return b.String() == newest })
	})
	ownBackup, _ := l.End(currentID.String())
	newestBackup, _ := l.End(newest)
	rolledBack := built && ownBackup > 0 && cluster.OneBumpBehind(newestBackup, revision)
	if rolledBack || newest == "" {
		return currentID.String()
	}
	return newest
}
