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

// vaulted gives one candidate for each backup in the vault. A backup is read
// from end to end when it is fetched, before anything rests on it.
func (v view) vaulted(highest cluster.Known[int64]) []Candidate {
	var out []Candidate
	strange := v.strangeBackups()
	for _, b := range v.facts.Backups.Value {
		c := Candidate{ID: vaultID(b), Kind: FromVault, SHA256: b.SHA256, Revision: cluster.Is(b.Revision), At: b.Created,
			LastTerm: b.LastTerm, LastIndex: b.LastIndex,
			Integrity: Partial, Loss: Loss{Since: b.Created, Revisions: cluster.Unknown[int64]("%s", highest.Explain()),
				Objects: cluster.Unknown[int64]("it was not fetched")}}
		if highest.OK {
			c.Loss.Revisions = cluster.Is(max(0, highest.Value-b.Revision))
		}
		if at := v.witnessed(); c.Loss.Revisions.OK && !at.IsZero() {
			doubt := i18n.New("candidate.witnessed", highest.Value, at.UTC().Format(time.RFC3339))
			c.Loss.Doubt = &doubt
		}
		why, foreign := strange[b.ID]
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
			c.Integrity = Sound
		}
		out = append(out, c)
	}
	return out
}

// strangeBackups returns the backups of other clusters with the same name, each with the reason.
// The cluster that counts is the one that the vault has accepted, else the one with the members'
// etcd cluster ID, else the recorded one, else that of the newest backup.
func (v view) strangeBackups() map[string]i18n.Text {
	keys := backupKeys(v.facts.Backups.Value)
	ours, newest := "", cluster.BackupFacts{}
	limit := v.facts.At.Add(time.Minute) // one from the future was made by a wrong clock
	for _, b := range v.facts.Backups.Value {
		if b.Foreign {
			continue
		}
		if v.lineage.OK && b.ClusterID == v.lineage.Value.String() {
			ours, newest = keys[b.ID], b
			break
		}
		if late := newest.Created.After(limit); newest.ID == "" || late && b.Created.Before(newest.Created) ||
			!b.Created.After(limit) && b.Created.After(newest.Created) {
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
	return backedUp && (!v.lineage.OK || v.restoredSince())
}

// backupKeys gives the identity of each backup's cluster: the UID of its
// kube-system, which survives a restore, also for those that know only the etcd
// cluster ID if another of that ID knows it.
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

// restoredSince tells that the members' remains are of an etcd cluster ID that no
// backup has: they were restored since, or are another cluster's.
func (v view) restoredSince() bool {
	return v.lineage.OK && !slices.ContainsFunc(v.facts.Backups.Value, func(o cluster.BackupFacts) bool { return o.ClusterID == v.lineage.Value.String() })
}

// kept gives snapshots, backups and copied data dirs together, the newest revision first; of two
// with the same, the one that is at hand. A vault that did not answer whole is
// a doubt on each.
func (v view) kept(highest cluster.Known[int64]) []Candidate {
	out := slices.Concat(v.snapshots(highest), v.vaulted(highest), v.copies(highest))
	doubt, doubted := v.silence()
	if places := v.unreadPlaces(); !doubted && len(places) > 0 {
		doubt, doubted = i18n.New("candidate.places-unread", some(places)), true
	}
	for i := range out {
		if doubted {
			out[i].Loss.Doubt = &doubt
		}
		v.dateReplayed(&out[i])
	}
	v.cautionAll(out)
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

// doubtOtherWriters names the newest backup of another cluster under this name on the
// candidates that are older: the cluster may have moved there.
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

// cautionAll holds backups, and the files that were fetched of them, against what is
// known of their origin.
func (v view) cautionAll(all []Candidate) {
	of := map[string][]int{} // the places of candidates by ID, and of files by digest
	for i, c := range all {
		if of[c.ID] = append(of[c.ID], i); c.Kind == FromSnapshot && c.SHA256 != "" {
			of[c.SHA256] = append(of[c.SHA256], i)
		}
	}
	dated := map[string]bool{}
	earlier := v.restoredSince()
	for _, b := range v.facts.Backups.Value {
		same := of[vaultID(b)]
		if b.SHA256 != "" {
			same = slices.Concat(same, of[b.SHA256])
		}
		for _, i := range same {
			c := &all[i]
			v.caution(c, b, earlier && b.ClusterID != "")
			if c.Kind == FromSnapshot && (!dated[c.ID] || b.Created.After(c.At)) {
				// The file is as old as its fetching, its data as the last backup
				// of that content.
				c.date(b.Created)
				dated[c.ID] = true
			}
		}
	}
}

// caution lowers what a backup is worth whose origin is not certain.
func (v view) caution(c *Candidate, b cluster.BackupFacts, earlier bool) {
	var doubt i18n.Text
	switch {
	case c.Integrity == Unusable:
		return
	case b.Untrusted:
		doubt = i18n.New("candidate.vault-keys")
	case b.Foreign || b.Contested:
		doubt = i18n.New("candidate.vault-machines", b.Machines)
		c.Loss.Revisions = cluster.Unknown[int64]("it may be another cluster's")
	case earlier:
		doubt = i18n.New("candidate.vault-earlier", b.ClusterID, v.lineage.Value)
		c.Loss.Revisions = cluster.Unknown[int64]("the members' remains are of another etcd cluster ID")
	default:
		return
	}
	c.Integrity, c.Loss.Doubt, c.Loss.Proven = Partial, &doubt, false
}

// silence says which part of the vault was asked and did not answer.
func (v view) silence() (i18n.Text, bool) {
	switch b := v.facts.Backups; {
	case v.vaultSilent():
		return i18n.New("candidate.vault-silent", b.Explain()), true
	case len(v.facts.BackupsDown) > 0:
		return i18n.New("candidate.vault-partly", strings.Join(v.facts.BackupsDown, ", ")), true
	}
	return i18n.Text{}, false
}

// vaultSilent tells that the vault was asked and that nothing is known of it.
func (v view) vaultSilent() bool { return !v.facts.Backups.OK && v.facts.Backups.Why != "" }

// vaultHides tells that the vault may hold, or holds, what cannot be reached
// now: then it is unknown whether anything is left.
func (v view) vaultHides() bool {
	if _, ok := v.silence(); ok {
		return true
	}
	strange := v.strangeBackups()
	for _, b := range v.facts.Backups.Value {
		if _, foreign := strange[b.ID]; !foreign && len(b.Here) == 0 {
			return true
		}
	}
	return false
}

// vaultID returns the candidate ID of a backup in the vault.
func vaultID(b cluster.BackupFacts) string { return cluster.VaultSource(b.ID).String() }
