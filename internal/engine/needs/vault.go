package needs

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
	"github.com/salvor-project/salvor/internal/vault/catalog"
)

func (s State) leftBehind() Need { return needIf(s.HasBackups, LeftBehind) }

// backups returns how much of the vault the diagnosis must see. Reading the shipped log takes time, so
// a cluster that has its data is compared only with the newest.
func (s State) backups() Need {
	cfg := s.Facts.Config
	if cfg.Vault == nil || cfg.Managed != nil || slices.Contains(s.Tried, Need{Kind: AllBackups}) {
		return Need{}
	}
	chosen, _ := s.Diagnosis.Chosen()
	switch {
	case s.lacksData() || len(s.Facts.LeftBehind.Value) > 0 || chosen.Kind == selection.FromPages:
		return Need{Kind: AllBackups}
	case s.Diagnosis.HasQuorum():
		return Need{}
	}
	return needIf(s.bestCandidate().ID != "" || s.Diagnosis.Scenario == diagnose.Rewound, NewestBackup)
}

// bestCandidate returns the recommended candidate, or the one that waits for a snapshot to be read.
func (s State) bestCandidate() selection.Candidate {
	c, chosen := s.Diagnosis.Chosen()
	if !chosen {
		c, _ = s.Diagnosis.Waiting()
	}
	return c
}

// AwaitsSlowVault reports whether NewestBackup is worth waiting for a slow target. If the members only
// need to be started, it is not, unless the vault may have a shipped log. That is unknown for a vault
// given by flags.
func (s State) AwaitsSlowVault() bool {
	v := s.Facts.Config.Vault
	givenByFlags := v.SigningKey == ""
	return s.bestCandidate().Kind != selection.FromDisks || v.Log.Every > 0 || givenByFlags
}

// AddNewest adds the data that the data dirs must be compared with to the facts: the end of the shipped
// log, or else a backup that is ahead of them. down names the targets that did not respond.
// It reports whether an outage of the vault was left out of the facts.
func (s *State) AddNewest(all cluster.Known[[]cluster.BackupFacts], down []string) (outageOmitted bool) {
	newest := slices.DeleteFunc(slices.Clone(all.Value), func(b cluster.BackupFacts) bool { return !b.IsLogEnd() || b.Superseded })
	onDisk, last := s.bestCandidate().Reached(), lastBackup(all.Value, s.Diagnosis.ClusterID.Value.String())
	if len(newest) == 0 && last.Revision > onDisk {
		newest = append(newest, last)
	}
	outage := !all.OK || len(down) > 0
	// With WAL shipping, a target that is down may hold newer data, so the diagnosis must see that.
	mayHideLog := outage && s.Facts.Config.Vault.Log.Every > 0
	if len(newest) == 0 && !mayHideLog {
		return outage
	}
	s.Facts.BackupsDown = down
	if !all.OK {
		s.Facts.Backups = all
	} else if len(newest) > 0 {
		s.Facts.Backups = cluster.Is(newest)
	}
	return false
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

// LogOwner returns the cluster whose shipped log counts: the expected Kubernetes cluster, or else the one
// with the members' etcd cluster ID, which may be empty. It is zero if no backup is of either.
func (s State) LogOwner(all []cluster.BackupFacts, membersID string) catalog.Cluster {
	expected := s.Facts.ExpectedIdentity()
	uid := expected.KubeSystemUID
	accepted := expected.Backup != "" && !selection.HoldsUnexpected(s.Facts)
	expectedCounts := accepted || membersID == ""
	backedUp := uid != "" && slices.ContainsFunc(all, func(b cluster.BackupFacts) bool { return b.KubeSystemUID == uid })
	if expectedCounts && backedUp {
		return catalog.Cluster{KubeSystemUID: uid}
	}
	for _, b := range all {
		if b.ClusterID == membersID {
			return catalog.Cluster{KubeSystemUID: b.KubeSystemUID, ID: b.ClusterID}
		}
	}
	return catalog.Cluster{}
}
