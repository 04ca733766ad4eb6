package diagnose

import (
	"cmp"
	"slices"
	"sort"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// vaultCandidates returns a candidate for each backup in the vault. A backup is fully verified
// later, when it is fetched.
func (v view) vaultCandidates(highest cluster.Known[int64]) []Candidate {
	var out []Candidate
	otherClusters := v.foreignBackups()
	for _, b := range v.facts.Backups.Value {
		c := Candidate{ID: vaultID(b), Kind: FromVault, SHA256: b.SHA256, Revision: cluster.Is(b.Revision), At: b.Created,
			LastTerm: b.LastTerm, LastIndex: b.LastIndex,
			Integrity: Partial, Loss: Loss{Since: b.Created, Revisions: revisionsBehind(b.Revision, highest),
				Objects: cluster.Unknown[int64]("the backup has not been fetched"), Doubt: v.witnessDoubt(highest)}}
		why, foreign := otherClusters[b.ID]
		switch {
		case foreign:
			c = c.refuse(why)
		case len(b.Here) == 0:
			c = c.refuse(i18n.New("candidate.vault-away", strings.Join(b.Away, ", ")))
		case b.Failed:
			c = c.refuse(i18n.New("candidate.vault-failed"))
		case b.Contested:
			c = c.refuse(i18n.New("candidate.vault-contested", b.Machines, RestoreCommand(c.ID)))
			c.OnlyByName = true
		case !b.Proven.IsZero():
			c.Integrity = Intact
		}
		out = append(out, c)
	}
	return out
}

// foreignBackups returns the backups of other clusters with the same name, each with the reason.
// The cluster's own identity is the first of: the one that the vault has accepted, the one with the
// members' etcd cluster ID, the recorded one, and that of the newest backup.
func (v view) foreignBackups() map[string]i18n.Text {
	keys := backupKeys(v.facts.Backups.Value)
	ours, newest := "", cluster.BackupFacts{}
	limit := v.facts.At.Add(time.Minute) // a later creation time comes from a wrong clock
	for _, b := range v.facts.Backups.Value {
		if b.Foreign {
			continue
		}
		if v.lineage.OK && b.ClusterID == v.lineage.Value.String() {
			ours, newest = keys[b.ID], b
			break
		}
		// Prefer the newest backup that is not dated in the future. If all are, take the earliest.
		replacesFutureDated := newest.Created.After(limit) && b.Created.Before(newest.Created)
		plausiblyNewer := !b.Created.After(limit) && b.Created.After(newest.Created)
		if newest.ID == "" || replacesFutureDated || plausiblyNewer {
			ours, newest = keys[b.ID], b
		}
	}
	if id := v.facts.ExpectedIdentity(); v.wantsExpected(id) {
		ours, newest.ID = "kube-system "+id.KubeSystemUID, cmp.Or(id.Backup, "-")
	}
	out := map[string]i18n.Text{}
	for _, b := range v.facts.Backups.Value {
		switch {
		case b.Foreign:
			out[b.ID] = i18n.New("candidate.vault-foreign", b.Machines, RestoreCommand(vaultID(b)))
		case keys[b.ID] != ours && !b.Contested:
			out[b.ID] = i18n.New("candidate.vault-other", keys[b.ID], ours, newest.ID)
		}
	}
	return out
}

// wantsExpected reports whether only the backups of the expected cluster count.
func (v view) wantsExpected(id cluster.Identity) bool {
	switch {
	case id.KubeSystemUID == "":
		return false
	case len(v.replaced()) > 0:
		return true
	case HoldsUnexpected(v.facts):
		return false // the operator has restored it
	case id.Backup != "":
		return true // the etcd cluster ID proves nothing: an empty replacement has the same
	}
	// salvor.yaml may have been written after the disaster, and record a cluster without backups.
	backedUp := slices.ContainsFunc(v.facts.Backups.Value, func(b cluster.BackupFacts) bool { return b.KubeSystemUID == id.KubeSystemUID })
	return backedUp && (!v.lineage.OK || v.clusterIDNotBackedUp())
}

// backupKeys returns the identity of each backup's cluster, by backup ID. That is the kube-system
// UID, which survives a restore. A backup without one takes it from another backup with the same
// etcd cluster ID, or else is identified by that ID.
func backupKeys(all []cluster.BackupFacts) map[string]string {
	uids := map[string]string{} // by etcd cluster ID
	for _, b := range all {
		if b.ClusterID != "" && b.KubeSystemUID != "" {
			uids[b.ClusterID] = b.KubeSystemUID
		}
	}
	out := map[string]string{}
	for _, b := range all {
		uid := b.KubeSystemUID
		if uid == "" {
			uid = uids[b.ClusterID]
		}
		out[b.ID] = "kube-system " + uid
		if uid == "" {
			out[b.ID] = "etcd " + b.ClusterID
		}
	}
	return out
}

// clusterIDNotBackedUp reports whether no backup has the members' etcd cluster ID. The members were
// then restored after the last backup, or belong to another cluster.
func (v view) clusterIDNotBackedUp() bool {
	return v.lineage.OK && !slices.ContainsFunc(v.facts.Backups.Value, func(o cluster.BackupFacts) bool { return o.ClusterID == v.lineage.Value.String() })
}

// storedCandidates returns the snapshots, vault backups and copied data dirs, highest revision first.
// Among equals, a snapshot file comes first. If part of the vault did not respond, every candidate's
// loss is in doubt.
func (v view) storedCandidates() []Candidate {
	highest := v.highestRevision()
	out := slices.Concat(v.snapshotCandidates(highest), v.vaultCandidates(highest), v.copyCandidates(highest))
	doubt, doubted := v.vaultOutage()
	if places := v.unreadLocations(); !doubted && len(places) > 0 {
		doubt, doubted = i18n.New("candidate.places-unread", firstFewTexts(places)), true
	}
	for i := range out {
		if doubted {
			out[i].Loss.Doubt = &doubt
		}
		v.dateReplayed(&out[i])
	}
	v.doubtOrigins(out)
	if !doubted {
		v.doubtOtherWriters(out)
	}
	v.doubtOldLinks(out)
	superseded := v.superseded()
	sort.SliceStable(out, func(i, j int) bool {
		a, b := out[i], out[j]
		if (a.Integrity == Unusable) != (b.Integrity == Unusable) {
			return a.Integrity != Unusable
		}
		if superseded[a.ID] != superseded[b.ID] {
			return superseded[b.ID]
		}
		return a.Revision.Value > b.Revision.Value
	})
	return out
}

// doubtOtherWriters mentions the newest backup of another cluster with this name on every older
// candidate, because the cluster may have moved to those hosts.
func (v view) doubtOtherWriters(cs []Candidate) {
	var newest cluster.BackupFacts
	for _, b := range v.facts.Backups.Value {
		if b.Foreign && b.Created.After(newest.Created) {
			newest = b
		}
	}
	doubt := i18n.New("candidate.vault-newer-elsewhere", newest.ID, newest.Machines)
	for i, c := range cs {
		if c.Integrity != Unusable && newest.Created.After(c.At) {
			cs[i].Loss.Doubt = &doubt
		}
	}
}

// contested returns the newest backup of the clusters among which the operator has to choose.
func (d Diagnosis) contested() (newest Candidate, ok bool) {
	for _, c := range d.Candidates {
		if c.Kind == FromVault && c.OnlyByName && (!ok || c.At.After(newest.At)) {
			newest, ok = c, true
		}
	}
	return newest, ok
}

// doubtOrigins applies doubtOrigin to the vault backups and to the files fetched from them.
func (v view) doubtOrigins(all []Candidate) {
	indexes := map[string][]int{} // indexes into all, by candidate ID and by snapshot digest
	for i, c := range all {
		if indexes[c.ID] = append(indexes[c.ID], i); c.Kind == FromSnapshot && c.SHA256 != "" {
			indexes[c.SHA256] = append(indexes[c.SHA256], i)
		}
	}
	dated := map[string]bool{}
	earlier := v.clusterIDNotBackedUp()
	for _, b := range v.facts.Backups.Value {
		same := indexes[vaultID(b)]
		if b.SHA256 != "" {
			same = slices.Concat(same, indexes[b.SHA256])
		}
		for _, i := range same {
			c := &all[i]
			v.doubtOrigin(c, b, earlier && b.ClusterID != "")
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
func (v view) doubtOrigin(c *Candidate, b cluster.BackupFacts, otherClusterID bool) {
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
		doubt = i18n.New("candidate.vault-earlier", b.ClusterID, v.lineage.Value)
		c.Loss.Revisions = cluster.Unknown[int64]("the members' data has a different etcd cluster ID")
	default:
		return
	}
	c.Integrity, c.Loss.Doubt, c.Loss.Proven = Partial, &doubt, false
}

// vaultOutage describes which part of the vault did not respond, if any.
func (v view) vaultOutage() (i18n.Text, bool) {
	switch b := v.facts.Backups; {
	case v.vaultSilent():
		return i18n.New("candidate.vault-silent", b.Explain()), true
	case len(v.facts.BackupsDown) > 0:
		return i18n.New("candidate.vault-partly", strings.Join(v.facts.BackupsDown, ", ")), true
	}
	return i18n.Text{}, false
}

// vaultSilent reports whether the vault was queried and could not be read at all.
func (v view) vaultSilent() bool { return !v.facts.Backups.OK && v.facts.Backups.Why != "" }

// vaultHides reports whether the vault has, or may have, backups that are currently unreachable. It
// is then unknown whether any data is left.
func (v view) vaultHides() bool {
	if _, ok := v.vaultOutage(); ok {
		return true
	}
	otherClusters := v.foreignBackups()
	for _, b := range v.facts.Backups.Value {
		if _, foreign := otherClusters[b.ID]; !foreign && len(b.Here) == 0 {
			return true
		}
	}
	return false
}

// vaultID returns the candidate ID of a backup in the vault.
func vaultID(b cluster.BackupFacts) string { return cluster.VaultSource(b.ID).String() }
