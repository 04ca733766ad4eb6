package gather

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
	"github.com/salvor-project/salvor/internal/engine/needs"
	"github.com/salvor-project/salvor/internal/engine/observe"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/vault"
	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/vault/remote"
	"github.com/salvor-project/salvor/internal/vault/retention"
	"github.com/salvor-project/salvor/internal/workflow"
	"github.com/salvor-project/salvor/internal/workflow/fetch"
)

// listedVault is the listing of the vault that one diagnosis or plan uses for all its queries.
// The vault stays open, so that the end of the log can be read.
type listedVault struct {
	backup.Listing
	w     *workflow.Workflow
	cfg   cluster.Config
	vault *backup.Vault
	// err is set if nothing is known of the vault, which is not the same as an empty one.
	err error
	// timedOut is true if a target did not respond in time.
	timedOut bool
	// warned is true once the operator has been told of a newer, untrusted backup.
	warned bool
	// logEnds caches the end of the shipped log, which takes long to verify.
	logEnds map[logKey][]cluster.BackupFacts
	// readableLog is the replayed log, if damage made it stop before the listed end.
	readableLog *pitr.Image
}

// logKey is what selects a shipped log: the members' etcd cluster ID, and the cluster that wrote it.
type logKey struct {
	membersID string
	owner     catalog.Cluster
}

// observeWithVault observes the hosts and lists the vault at the same time. The vault gets a
// quarter of the timeout, so that it cannot delay the diagnosis of a healthy cluster for long.
func observeWithVault(ctx context.Context, w *workflow.Workflow, f *rpc.Fleet, hashes observe.Hashes) (cluster.Facts, *listedVault) {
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
func listVault(ctx context.Context, w *workflow.Workflow, cfg cluster.Config, limit time.Duration) *listedVault {
	l := &listedVault{w: w, cfg: cfg, logEnds: map[logKey][]cluster.BackupFacts{}}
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

func (l *listedVault) close() {
	if l.vault != nil {
		_ = l.vault.Close() // it was only read
	}
}

// backupFacts describes the end of the shipped log, followed by the listed backups under this
// cluster's name.
func (l *listedVault) backupFacts(ctx context.Context, s needs.State) cluster.Known[[]cluster.BackupFacts] {
	if l.err != nil {
		return cluster.From[[]cluster.BackupFacts](nil, l.err)
	}
	l.vault.Home = HomeOf(workflow.Observation{Facts: s.Facts, Diagnosis: s.Diagnosis})
	all := l.Candidates(l.vault.Home)
	if len(all) == 0 {
		return cluster.From[[]cluster.BackupFacts](nil, whyEmpty(l.Listing))
	}
	if p, found := l.Catalogue.NewerUntrusted(); found && !l.warned {
		l.warned = true
		l.w.Progress.Print("a newer backup is ignored: %s", backup.ProblemText(p))
	}
	ctx, cancel := context.WithTimeout(ctx, l.w.ObserveTimeout())
	defer cancel()
	backups := withLeftBehind(factsOfBackups(all), all, s.Facts.LeftBehind.Value)
	if contenders := backup.Contenders(all); len(contenders) > 0 {
		return cluster.Is(append(l.contestedEnds(ctx, contenders), backups...))
	}
	if endsInLeftHistory(all, s.Facts.LeftBehind.Value) {
		return cluster.Is(backups)
	}
	key := logKey{l.vault.Home.ClusterID, s.LogOwner(backups, l.vault.Home.ClusterID)}
	end, known := l.logEnds[key]
	if !known {
		log := pitr.Of(l.vault, l.Listing)
		if key.owner != (catalog.Cluster{}) {
			log.Only(fetch.SameCluster(key.owner))
		}
		end = l.logEndFacts(ctx, log)
		l.correctEnds(end)
		if ctx.Err() == nil {
			l.logEnds[key] = end
		}
	}
	return cluster.Is(slices.Concat(end, backups))
}

// endLogAt corrects the end of the shipped log to where its replay had to stop. Otherwise a disk with
// more data than the replay could be passed over.
func (l *listedVault) endLogAt(img pitr.Image) {
	l.readableLog = &img
	for _, ends := range l.logEnds {
		l.correctEnds(ends)
	}
}

// correctEnds moves the ends to where the replay had to stop, if it did.
func (l *listedVault) correctEnds(ends []cluster.BackupFacts) {
	if img := l.readableLog; img != nil {
		for i := range ends {
			b := &ends[i]
			b.Created, b.Revision, b.LastTerm, b.LastIndex = img.At, img.Revision, img.LastTerm, img.LastIndex
		}
	}
}

// HomeOf describes the observed cluster, to distinguish its backups from others with the same name.
func HomeOf(s workflow.Observation) retention.Home {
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
		Foreign: c.Origin().Excluded(), Contested: c.Origin() == retention.Contested, WithoutQuorum: c.Entry().Manifest.WithoutQuorum}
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
	b.WithoutQuorum = b.WithoutQuorum && end.Revision <= end.Base.Revision // shipped entries are committed
	return b
}
