package gather

import (
	"context"
	"slices"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/vault/raftlog"
	"github.com/salvor-project/salvor/internal/workflow"
)

// FindLeftBehind returns the histories in a vault that an observed cluster has left behind without Salvor.
// The result is not OK if the vault or the cluster did not respond.
func FindLeftBehind(ctx context.Context, w *workflow.Workflow, f *rpc.Fleet, cfg cluster.Config, seen workflow.Observation) cluster.Known[[]cluster.LeftHistory] {
	listed := listVault(ctx, w, cfg, w.ObserveTimeout()/4)
	defer listed.close()
	if listed.err != nil {
		return cluster.From[[]cluster.LeftHistory](nil, listed.err)
	}
	return listed.leftBehind(ctx, f, seen)
}

// leftBehind returns the histories that the backups record as left behind. If a quorum serves, it also
// compares a member with the latest history. It asks that member again, because the vault may have been
// written after the observation.
func (l *listedVault) leftBehind(ctx context.Context, f *rpc.Fleet, seen workflow.Observation) cluster.Known[[]cluster.LeftHistory] {
	if l.cfg.Managed != nil || len(l.Catalogue.Entries) == 0 {
		return cluster.Is[[]cluster.LeftHistory](nil)
	}
	ctx, cancel := context.WithTimeout(ctx, l.w.ObserveTimeout()/2)
	defer cancel()
	lineage := l.Lineage(HomeOf(seen), seen.Facts.Builds())
	left, failed := lineage.Recorded(), error(nil)
	for _, m := range seen.Diagnosis.Members {
		facts, _ := seen.Facts.Member(m.Name)
		live := facts.Live.Value
		host, err := f.Host(m.Host)
		if err != nil || !live.Linearizable.Value || live.ClusterID != seen.Diagnosis.ClusterID.Value {
			continue
		}
		if left, failed = lineage.Compare(ctx, host, f.Config, facts); failed == nil || len(left) > 0 {
			break
		}
	}
	if len(left) > 0 {
		return cluster.Is(left)
	}
	return cluster.From(left, failed)
}

// withLeftBehind adds the end of each history that was left behind to the backups, and makes those histories
// candidates even if the cluster's later backups make them look like another cluster's.
func withLeftBehind(backups []cluster.BackupFacts, all []backup.Candidate, left []cluster.LeftHistory) []cluster.BackupFacts {
	for _, h := range left {
		for i, b := range backups {
			if b.ID == h.Backup {
				backups[i].Foreign, backups[i].Machines = false, ""
			}
		}
		for _, c := range all {
			if c.ID == h.Backup && h.Timeline != "" {
				b := factsOfBackup(c)
				b.ID, b.SHA256, b.Created, b.Revision = h.Source().Name, "", h.Until, h.Revision
				b.Foreign, b.Machines = false, ""
				backups = append(backups, b)
			}
		}
	}
	return backups
}

// endsInLeftHistory reports whether the end of the shipped log is that of a history that was left behind. It is
// then listed only under the name that stays valid once the agents ship the cluster's present history.
func endsInLeftHistory(all []backup.Candidate, left []cluster.LeftHistory) bool {
	var newest raftlog.Timeline
	for _, c := range all {
		if !c.Origin().Excluded() {
			newest = max(newest, c.Timeline())
		}
	}
	return slices.ContainsFunc(left, func(h cluster.LeftHistory) bool { return h.Timeline != "" && h.Timeline == string(newest) })
}
