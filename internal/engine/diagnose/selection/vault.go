package selection

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// vaultCandidates returns a candidate for each backup in the vault. A backup is fully verified
// later, when it is fetched.
func vaultCandidates(v view.Cluster, highest cluster.Known[int64]) []Candidate {
	var out []Candidate
	otherClusters := ForeignBackups(v)
	for _, b := range v.Facts.Backups.Value {
		c := Candidate{ID: view.VaultID(b), Kind: FromVault, SHA256: b.SHA256, Revision: cluster.Is(b.Revision), At: b.Created,
			LastTerm: b.LastTerm, LastIndex: b.LastIndex,
			Integrity: Partial, Loss: Loss{Since: b.Created, Revisions: revisionsBehind(b.Revision, highest),
				Objects: cluster.Unknown[int64]("the backup has not been fetched"), Doubt: witnessDoubt(v, highest)}}
		why, foreign := otherClusters[b.ID]
		switch {
		case foreign:
			c = c.refused(why)
		case len(b.OnlineTargets) == 0:
			c = c.refused(i18n.New("candidate.vault-away", strings.Join(b.OfflineTargets, ", ")))
		case b.Failed:
			c = c.refused(i18n.New("candidate.vault-failed"))
		case b.Contested:
			c = c.refused(i18n.New("candidate.vault-contested", b.Machines, RestoreCommand(c.ID)))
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
	keys := clusterKeysByBackup(v.Facts.Backups.Value)
	ownKey, newest := "", cluster.BackupFacts{}
	latestPlausible := v.Facts.At.Add(time.Minute) // a later creation time comes from a wrong clock
	for _, b := range v.Facts.Backups.Value {
		if b.Foreign {
			continue
		}
		if v.Lineage.OK && b.ClusterID == v.Lineage.Value.String() {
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
	for _, b := range v.Facts.Backups.Value {
		switch {
		case b.Foreign:
			out[b.ID] = i18n.New("candidate.vault-foreign", b.Machines, RestoreCommand(view.VaultID(b)))
		case keys[b.ID] != ownKey && !b.Contested:
			out[b.ID] = i18n.New("candidate.vault-other", keys[b.ID], ownKey, newest.ID)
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
	backedUp := slices.ContainsFunc(v.Facts.Backups.Value, func(b cluster.BackupFacts) bool { return b.KubeSystemUID == id.KubeSystemUID })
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
	return v.Lineage.OK && !slices.ContainsFunc(v.Facts.Backups.Value, func(o cluster.BackupFacts) bool { return o.ClusterID == v.Lineage.Value.String() })
}

// doubtNewerForeignBackup mentions the newest backup of another cluster with this name on every older
// candidate, because the cluster may have moved to those hosts.
func doubtNewerForeignBackup(v view.Cluster, candidates []Candidate) {
	var newest cluster.BackupFacts
	for _, b := range v.Facts.Backups.Value {
		if b.Foreign && b.Created.After(newest.Created) {
			newest = b
		}
	}
	doubt := i18n.New("candidate.vault-newer-elsewhere", newest.ID, newest.Machines)
	for i, c := range candidates {
		if c.Integrity != Unusable && newest.Created.After(c.At) {
			candidates[i].Loss.Doubt = &doubt
		}
	}
}

// doubtOrigins applies doubtOrigin to the vault backups and to the files fetched from them. It also
// gives such a file the time of its backup.
func doubtOrigins(v view.Cluster, candidates []Candidate) {
	indexes := map[string][]int{} // indexes into all, by candidate ID and by snapshot digest
	for i, c := range candidates {
		indexes[c.ID] = append(indexes[c.ID], i)
		if c.Kind == FromSnapshot && c.SHA256 != "" {
			indexes[c.SHA256] = append(indexes[c.SHA256], i)
		}
	}
	dated := map[string]bool{}
	noBackupMatchesMembers := clusterIDNotBackedUp(v)
	for _, b := range v.Facts.Backups.Value {
		matching := indexes[view.VaultID(b)]
		if b.SHA256 != "" {
			matching = slices.Concat(matching, indexes[b.SHA256])
		}
		for _, i := range matching {
			c := &candidates[i]
			doubtOrigin(v, c, b, noBackupMatchesMembers && b.ClusterID != "")
			if c.Kind == FromSnapshot && (!dated[c.ID] || b.Created.After(c.At)) {
				// The file's time is when it was fetched. Its data dates from the last backup with
				// the same content.
				c.setTime(b.Created)
				dated[c.ID] = true
			}
		}
	}
}

// doubtOrigin marks a candidate as partial and unproven if the origin of its backup b is uncertain.
func doubtOrigin(v view.Cluster, c *Candidate, b cluster.BackupFacts, otherClusterID bool) {
	var doubt i18n.Text
	switch {
	case c.Integrity == Unusable:
		return
	case b.Untrusted:
		doubt = i18n.New("candidate.vault-keys")
	case b.Foreign || b.Contested:
		doubt = i18n.New("candidate.vault-machines", b.Machines)
		c.Loss.Revisions = cluster.Unknown[int64]("the backup may belong to another cluster")
	case otherClusterID:
		doubt = i18n.New("candidate.vault-earlier", b.ClusterID, v.Lineage.Value)
		c.Loss.Revisions = cluster.Unknown[int64]("the members' data has a different etcd cluster ID")
	default:
		return
	}
	c.Integrity, c.Loss.Doubt, c.Loss.Proven = Partial, &doubt, false
}

// VaultOutage describes which part of the vault did not respond, if any.
func VaultOutage(v view.Cluster) (i18n.Text, bool) {
	switch {
	case v.VaultUnreadable():
		return i18n.New("candidate.vault-silent", v.Facts.Backups.Explain()), true
	case len(v.Facts.BackupsDown) > 0:
		return i18n.New("candidate.vault-partly", strings.Join(v.Facts.BackupsDown, ", ")), true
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
	for _, b := range v.Facts.Backups.Value {
		if _, foreign := otherClusters[b.ID]; !foreign && len(b.OnlineTargets) == 0 {
			return true
		}
	}
	return false
}
