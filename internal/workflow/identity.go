package workflow

import (
	"context"
	"os"
	"path/filepath"
	"slices"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
	"github.com/salvor-project/salvor/internal/engine/observe"
	"github.com/salvor-project/salvor/internal/engine/rpc"
)

// ObserveWithIdentity observes the hosts and, at the same time, finds out which cluster they
// should hold.
func (w *Workflow) ObserveWithIdentity(ctx context.Context, f *rpc.Fleet) Observation {
	facts, listed := observeWithVault(ctx, f, w.ObserveTimeout(), observe.HashNone)
	defer listed.close()
	facts.Identity = w.identityIn(listed)
	return Observation{Facts: facts, Diagnosis: diagnose.Diagnose(facts)}
}

// ExpectedIdentity is identityIn for a caller that has not listed the vault.
func (w *Workflow) ExpectedIdentity(ctx context.Context, cfg cluster.Config) cluster.Known[cluster.Identity] {
	listed := listVault(ctx, cfg, w.ObserveTimeout()/4)
	defer listed.close()
	return w.identityIn(listed)
}

// identityIn returns the cluster's identity according to the vault. If neither the vault nor
// salvor.yaml records one, it is taken from an earlier case.
func (w *Workflow) identityIn(l *listedVault) (id cluster.Known[cluster.Identity]) {
	if l.cfg.Vault != nil {
		id = cluster.From(l.Identity(backup.HomeOf(l.cfg)), l.err)
	}
	if id.Value.KubeSystemUID != "" || l.cfg.Identity.KubeSystemUID != "" {
		return id
	}
	if uid, name := w.identityInCases(l.cfg); uid != "" {
		return cluster.Is(cluster.Identity{KubeSystemUID: uid, Case: name, Partial: id.Value.Partial || l.err != nil})
	}
	return id
}

// casesSearched limits how many of the newest cases are read for an identity.
const casesSearched = 5

// identityInCases returns the kube-system UID of the newest case of this cluster, and the name
// of that case.
func (w *Workflow) identityInCases(cfg cluster.Config) (uid, name string) {
	entries, _ := os.ReadDir(w.Cases) // no cases, no identity
	read := 0
	for _, e := range slices.Backward(entries) { // names start with a timestamp
		var f cluster.Facts
		caseDir, err := casefile.Open(filepath.Join(w.Cases, e.Name()))
		if err != nil || caseDir.Read(casefile.FactsFile, &f) != nil {
			continue
		}
		if f.Config.Cluster == cfg.Cluster && cluster.SharesURL(f.Config.PeerURLs(), cfg.KnownPeerURLs()) {
			uid = identityOfCase(f)
		}
		if read++; uid != "" || read == casesSearched {
			return uid, e.Name()
		}
	}
	return "", ""
}

// identityOfCase returns the kube-system UID that a case found, unless that was a replacement.
// What the case expected may have come from a much older one.
func identityOfCase(f cluster.Facts) string {
	found := selection.FoundIdentity(f).KubeSystemUID
	if found == "" || diagnose.Diagnose(f).Replaced() {
		return diagnose.ExpectedUID(f)
	}
	return found
}

// revisionInVault returns the newest backup or end of the log, if it has writes that the running
// cluster lacks. Either may have been written after the members were observed, so they are asked
// again.
func (w *Workflow) revisionInVault(ctx context.Context, f *rpc.Fleet, listed *listedVault, s Observation) (cluster.BackupFacts, bool) {
	id := s.Diagnosis.ClusterID.Value
	var live cluster.LiveMember
	for _, h := range s.Facts.Hosts {
		for _, m := range h.Members {
			if l := m.Live.Value; l.ClusterID == id {
				live.Index, live.Revision = max(live.Index, l.Index), max(live.Revision, l.Revision)
			}
		}
	}
	// A restore by hand usually changes the etcd cluster ID, and may raise the revision.
	byHand, backedUpAs := diagnose.RestoredByHand(s.Facts), id.String()
	if byHand {
		backedUpAs = predecessor(listed.Listing, s.Facts, id, live.Revision)
	}
	lacks := func(m cluster.LiveMember, revision int64) bool {
		return revision > m.Revision || byHand && cluster.HiddenByBump(m.Revision, revision)
	}
	revision, index := listed.End(backedUpAs)
	mayBeBehind := func(m cluster.LiveMember) bool {
		otherLog := index > 0 && backedUpAs != id.String() // its indexes cannot be compared
		return lacks(m, revision) || index > m.Index || otherLog
	}
	if !mayBeBehind(live) {
		return cluster.BackupFacts{}, false
	}
	ctx, cancel := context.WithTimeout(ctx, w.ObserveTimeout()/4)
	defer cancel()
	_, _, live, err := backup.BestLiveMember(ctx, f)
	if err != nil || live.ClusterID != id || !mayBeBehind(live) {
		return cluster.BackupFacts{}, false
	}
	all, _, _ := w.backups(ctx, listed, s)
	newest := lastBackup(all, backedUpAs)
	return newest, !newest.Untrusted && lacks(live, newest.Revision)
}

// predecessor returns the etcd cluster ID that a cluster had in its newest backup. If Salvor built
// that one, and the cluster is back at an ID and a revision from before, the rebuild was rolled
// back. Its backups then do not count.
func predecessor(l backup.Listing, f cluster.Facts, id cluster.ID, revision int64) string {
	newest := l.ClusterIDOf(f.Identity.Value.Backup)
	built := slices.ContainsFunc(f.Hosts, func(h cluster.HostFacts) bool {
		return slices.ContainsFunc(h.Built, func(b cluster.ID) bool { return b.String() == newest })
	})
	ownBackup, _ := l.End(id.String())
	newestBackup, _ := l.End(newest)
	rolledBack := built && ownBackup > 0 && cluster.OneBumpBehind(newestBackup, revision)
	if rolledBack || newest == "" {
		return id.String()
	}
	return newest
}
