package selection

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/choice"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// vaultCandidates returns a candidate for each backup in the vault. A backup is fully verified
// later, when it is fetched.
func vaultCandidates(v view.Cluster) []Candidate {
	var out []Candidate
	otherClusters := ForeignBackups(v)
	for _, b := range v.ListedBackups() {
		c := Candidate{ID: view.VaultID(b), Kind: FromVault, SHA256: b.SHA256, Revision: cluster.Is(b.Revision), At: b.Created,
			LastTerm: b.LastTerm, LastIndex: b.LastIndex,
			Integrity: Partial, Loss: Loss{Since: b.Created}}
		if b.IsLogEnd() {
			c.setMinRevision(b.Revision)
		}
		why, foreign := otherClusters[b.ID]
		switch {
		case foreign:
			c = c.refused(why)
		case len(b.OnlineTargets) == 0:
			c = c.refused(i18n.New("candidate.vault-away",
				"not usable now: it is stored only on %s; connect one of these targets", strings.Join(b.OfflineTargets, ", ")))
		case b.Failed:
			c = c.refused(i18n.New("candidate.vault-failed", "not usable: its last test restore failed"))
		case b.Contested:
			c = c.refused(i18n.New("candidate.vault-contested",
				"only used if you select it: several clusters have written backups under this name, and this one ran at %s; `%s` restores it",
				b.Machines, RestoreCommand(c.ID)))
			c.OnlyByName = true
		case !b.Proven.IsZero():
			c.Integrity = Intact
		}
		out = append(out, c)
	}
	return out
}

// ForeignBackups returns the backups of other clusters with the same name, each with the reason.
// The cluster's own identity is the first of: the one that the vault has accepted, the one with the
// members' etcd cluster ID, the recorded one, and that of the newest backup.
func ForeignBackups(v view.Cluster) map[string]i18n.Text {
	keys := clusterKeysByBackup(v.ListedBackups())
	ownKey, newest := "", cluster.BackupFacts{}
	latestPlausible := v.Facts.At.Add(time.Minute) // a later creation time comes from a wrong clock
	for _, b := range v.ListedBackups() {
		if b.Foreign {
			continue
		}
		if v.IsLineage(b.ClusterID) {
			ownKey, newest = keys[b.ID], b
			break
		}
		// Prefer the newest backup that is not dated in the future. If all are, take the earliest.
		replacesFutureDated := newest.Created.After(latestPlausible) && b.Created.Before(newest.Created)
		plausiblyNewer := !b.Created.After(latestPlausible) && b.Created.After(newest.Created)
		if newest.ID == "" || replacesFutureDated || plausiblyNewer {
			ownKey, newest = keys[b.ID], b
		}
	}
	if id := v.Facts.ExpectedIdentity(); onlyExpectedClusterCounts(v, id) {
		ownKey, newest.ID = "kube-system "+id.KubeSystemUID, cmp.Or(id.Backup, "-")
	}
	out := map[string]i18n.Text{}
	for _, b := range v.ListedBackups() {
		switch {
		case b.Foreign:
			out[b.ID] = i18n.New("candidate.vault-foreign",
				"not recommended: it was taken from a rehearsal, a second cluster with this name, or a restore that was rolled back (%s); `%s` restores it anyway",
				b.Machines, RestoreCommand(view.VaultID(b)))
		case keys[b.ID] != ownKey && !b.Contested:
			out[b.ID] = i18n.New("candidate.vault-other",
				"not chosen automatically: it belongs to another cluster with this name (%s), while the newest belongs to %s (backup %s); --source selects it anyway",
				keys[b.ID], ownKey, newest.ID)
		}
	}
	return out
}

// onlyExpectedClusterCounts reports whether only the backups of the expected cluster count.
func onlyExpectedClusterCounts(v view.Cluster, id cluster.Identity) bool {
	switch {
	case id.KubeSystemUID == "":
		return false
	case len(v.Replaced()) > 0:
		return true
	case HoldsUnexpected(v.Facts):
		return false // the operator has restored it
	case id.Backup != "":
		return true // the etcd cluster ID proves nothing: an empty replacement has the same
	}
	// salvor.yaml may have been written after the disaster, and record a cluster without backups.
	backedUp := slices.ContainsFunc(v.ListedBackups(), func(b cluster.BackupFacts) bool { return b.KubeSystemUID == id.KubeSystemUID })
	membersMatchNoBackup := !v.Lineage.OK || clusterIDNotBackedUp(v)
	return backedUp && membersMatchNoBackup
}

// clusterKeysByBackup returns the identity of each backup's cluster, by backup ID. That is the kube-system
// UID, which survives a restore. A backup without one takes it from another backup with the same
// etcd cluster ID, or else is identified by that ID.
func clusterKeysByBackup(all []cluster.BackupFacts) map[string]string {
	uids := map[string]string{} // by etcd cluster ID
	for _, b := range all {
		if b.ClusterID != "" && b.KubeSystemUID != "" {
			uids[b.ClusterID] = b.KubeSystemUID
		}
	}
	out := map[string]string{}
	for _, b := range all {
		uid := cmp.Or(b.KubeSystemUID, uids[b.ClusterID])
		out[b.ID] = "kube-system " + uid
		if uid == "" {
			out[b.ID] = "etcd " + b.ClusterID
		}
	}
	return out
}

// clusterIDNotBackedUp reports whether no backup has the members' etcd cluster ID. The members were
// then restored after the last backup, or belong to another cluster.
func clusterIDNotBackedUp(v view.Cluster) bool {
	return v.Lineage.OK && !slices.ContainsFunc(v.ListedBackups(), func(o cluster.BackupFacts) bool { return v.IsLineage(o.ClusterID) })
}

// shippedLogEnd returns the vault entry for the end of the shipped log, or nil.
func shippedLogEnd(v view.Cluster) *cluster.BackupFacts {
	backups := v.ListedBackups()
	if i := slices.IndexFunc(backups, cluster.BackupFacts.IsLogEnd); i >= 0 {
		return &backups[i]
	}
	return nil
}

// hasReliableTime reports whether a backup's creation time shows how recent its data is.
func hasReliableTime(v view.Cluster, b cluster.BackupFacts) bool {
	return !b.Salvaged && !b.WithoutQuorum && !b.Untrusted && !b.Superseded && !choice.ClearlyAfter(b.Created, v.Facts.At)
}

// backupsBySource returns the vault's entries by candidate ID. A file has those with its digest, or the
// end of the shipped log if it was replayed from that log.
func backupsBySource(v view.Cluster) map[string][]*cluster.BackupFacts {
	out, byDigest := map[string][]*cluster.BackupFacts{}, map[string][]*cluster.BackupFacts{}
	backups := v.ListedBackups()
	for i := range backups {
		b := &backups[i]
		out[view.VaultID(*b)] = []*cluster.BackupFacts{b}
		if b.SHA256 != "" && !b.IsLogEnd() {
			byDigest[b.SHA256] = append(byDigest[b.SHA256], b)
		}
	}
	end := shippedLogEnd(v)
	for id, s := range v.SnapshotFiles {
		out[id] = slices.Clone(byDigest[s.SHA256])
		wasLeftBehind := IsLeftBehind(v.Facts, Candidate{Origin: s.Origin.Source})
		if wasLeftBehind {
			out[id] = out[s.Origin.Source]
		} else if db, read := s.DB.Get(); read && s.Origin.Replayed && end != nil && db.Revision >= end.Revision {
			out[id] = append(out[id], end)
		}
	}
	return out
}

// describeOrigins dates a file from the vault by its data, instead of by its download.
// It marks a source as partial if the origin of its backup is uncertain.
func describeOrigins(v view.Cluster, candidates []Candidate) {
	backups, otherID := backupsBySource(v), clusterIDNotBackedUp(v)
	for i := range candidates {
		c := &candidates[i]
		for n, b := range backups[c.ID] {
			if n == 0 || b.Created.After(c.At) {
				c.setTime(b.Created)
			}
			uncertain := b.Untrusted || b.Foreign || b.Contested
			mismatched := otherID && b.ClusterID != ""
			if c.Integrity == Intact && (uncertain || mismatched) {
				c.Integrity = Partial
			}
		}
		origin := v.SnapshotFiles[c.ID].Origin
		if c.Origin = origin.Source; origin.Replayed {
			c.setTime(origin.At)
		}
	}
}

// VaultOutage describes which part of the vault did not respond, if any.
func VaultOutage(v view.Cluster) (i18n.Text, bool) {
	switch {
	case v.VaultUnreadable():
		return i18n.New("candidate.vault-silent", "The vault did not respond (%s) and may have a newer backup.", v.Facts.Backups.Explain()), true
	case len(v.Facts.BackupsDown) > 0:
		return i18n.New("candidate.vault-partly",
			"The vault target %s did not respond and may have a newer backup.", strings.Join(v.Facts.BackupsDown, ", ")), true
	}
	return i18n.Text{}, false
}

// VaultMayHideBackups reports whether the vault has, or may have, backups that are currently unreachable. It
// is then unknown whether any data is left.
func VaultMayHideBackups(v view.Cluster) bool {
	if _, ok := VaultOutage(v); ok {
		return true
	}
	otherClusters := ForeignBackups(v)
	for _, b := range v.ListedBackups() {
		if _, foreign := otherClusters[b.ID]; !foreign && len(b.OnlineTargets) == 0 {
			return true
		}
	}
	return false
}
