package needs

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
)

// observedPosition returns the highest index and revision that the cluster's members have reported.
func (s State) observedPosition() cluster.LiveMember {
	live := cluster.LiveMember{ClusterID: s.Diagnosis.ClusterID.Value}
	for _, h := range s.Facts.Hosts {
		for _, m := range h.Members {
			if own := m.Live.Value; own.ClusterID == live.ClusterID {
				live.Index, live.Revision = max(live.Index, own.Index), max(live.Revision, own.Revision)
			}
		}
	}
	return live
}

// MayBeSetBack reports whether the listing shows writes that a serving member of the cluster may lack.
func (s State) MayBeSetBack(live cluster.LiveMember) bool {
	if live.ClusterID != s.Diagnosis.ClusterID.Value {
		return false
	}
	id, byHand := s.backedUpAs(live)
	end := s.Vault.Ends[id]
	otherLog := end.Index > 0 && id != live.ClusterID.String() // its indexes cannot be compared
	return lacks(live, end.Revision, byHand) || end.Index > live.Index || otherLog
}

// AddSetBack records in the facts if the newest trusted data in the vault has writes that a serving member
// lacks. The member must have been queried after the vault was listed, because both keep advancing.
func (s *State) AddSetBack(live cluster.LiveMember, all []cluster.BackupFacts) {
	id, byHand := s.backedUpAs(live)
	if newest := lastBackup(all, id); !newest.Untrusted && lacks(live, newest.Revision, byHand) {
		identity := &s.Facts.Identity.Value
		identity.Revision, identity.RevisionIn = newest.Revision, cluster.VaultSource(newest.ID).String()
	}
}

// lacks reports whether a member is behind a revision. A restore by hand may have raised its own.
func lacks(live cluster.LiveMember, revision int64, restoredByHand bool) bool {
	hidden := restoredByHand && revision > 0 && cluster.HiddenByBump(live.Revision, revision)
	return revision > live.Revision || hidden
}

// backedUpAs returns the etcd cluster ID in the cluster's backups. A restore by hand usually changes it.
func (s State) backedUpAs(live cluster.LiveMember) (id string, restoredByHand bool) {
	if !diagnose.RestoredByHand(s.Facts) {
		return live.ClusterID.String(), false
	}
	return s.predecessorOf(live), true
}

// predecessorOf returns the etcd cluster ID in the newest backup of a cluster that was restored by hand.
// It returns the current ID instead if that backup is of a rebuild by Salvor that was rolled back,
// which shows in the cluster being back at an earlier ID and revision.
func (s State) predecessorOf(live cluster.LiveMember) string {
	current, newest := live.ClusterID.String(), s.Vault.AcceptedID
	built := slices.ContainsFunc(s.Facts.Hosts, func(h cluster.HostFacts) bool {
		return slices.ContainsFunc(h.BuiltClusters, func(b cluster.ID) bool { return b.String() == newest })
	})
	rolledBack := built && s.Vault.Ends[current].Revision > 0 && cluster.OneBumpBehind(s.Vault.Ends[newest].Revision, live.Revision)
	if rolledBack || newest == "" {
		return current
	}
	return newest
}
