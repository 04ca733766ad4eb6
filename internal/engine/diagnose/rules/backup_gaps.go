package rules

import (
	"maps"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
)

// Finding codes for backups that may not be enough for a recovery.
const (
	BackupIncomplete  Code = "backup-incomplete"
	BackupNeverProven Code = "backup-never-proven"
	BackupSameDisk    Code = "backup-on-same-disk"
)

// backupGapRules detects backups that may not be enough for a recovery.
func backupGapRules() []rule {
	return []rule{
		{
			code: BackupIncomplete, severity: Warning, needs: []Need{NeedPlaces, NeedSnapshots},
			find: findBackupIncomplete, params: []string{"missing"},
			title:      "Backup lacks keys that a new control plane needs",
			finding:    "{subject}: the backup has the data, but lacks {missing}. After a restore on new hosts, the data could not be decrypted or clients could not authenticate.",
			repair:     "Store the CA keys, the ServiceAccount key and the encryption configuration with the snapshots, in encrypted form. `salvor backup` does this and reports anything that is missing.",
			wrong:      "Finding out during the outage.",
			messages:   []string{"bootstrap data already found and encrypted with different token"},
			references: []string{"rancher/rke2#6281", "k3s-io/k3s#8824", "kubernetes/kubeadm#2027"},
		},
		{
			code: BackupNeverProven, severity: Info, needs: []Need{NeedSnapshots, NeedVault},
			find: findNeverProven, params: []string{"count"},
			rate: rateNeverProven, transient: true,
			title:      "No backup has ever been test-restored",
			finding:    "{count} {backup looks|backups look} restorable (the newest: {subject}), but none has ever been restored as a test.",
			repair:     "`salvor vault prove` restores the vault's newest backup into a scratch directory, starts etcd on it, checks keys and certificates against the data, and stores the signed result with the backup. The agent does this after each scheduled backup, unless backup.unproven is set. `salvor snapshot check FILE --level L4` also starts etcd on a snapshot file, but checks no keys and keeps no record. From time to time, restore a whole control plane on spare hosts (`salvor vault put-back`, `salvor recover`).",
			wrong:      "Treating a successful job, a file's size or `etcdutl snapshot status` as verification: that command accepts truncated and corrupted files. Trying a restore for the first time during an outage, or on the running cluster.",
			references: []string{"etcd-io/etcd#18340"},
		},
		{
			code: BackupSameDisk, severity: Info, needs: []Need{NeedFileSystems},
			find: findBackupSameDisk, params: []string{"snapshots", "data"},
			title:   "Backups are on the same disk as the data",
			finding: "{subject}: the snapshots in {snapshots} are on the same file system as the data dir {data}, so one disk failure destroys both.",
			repair:  "Keep copies on another host, and at another site.",
			wrong:   "Relying on them.",
		},
	}
}

// findBackupIncomplete finds snapshots that are stored without the control plane's keys, and vault
// backups with missing files. Their data would be unusable on new hosts.
func findBackupIncomplete(v view.Cluster) []occurrence {
	out := findIncompleteLocations(v)
	otherClusters, seen := selection.ForeignBackups(v), map[string]bool{}
	for _, b := range v.Facts.Backups.Value {
		lacks := strings.Join(b.Missing, "\n")
		if _, foreign := otherClusters[b.ID]; len(b.Missing) == 0 || foreign || seen[lacks] {
			continue // report only the newest of the backups that lack the same files
		}
		seen[lacks] = true
		missing := i18n.RecordedAll(b.Missing, b.MissingText)
		s := occurrenceOf(view.VaultID(b), []any{view.FirstFewTexts(missing)})
		for _, m := range missing {
			s.evidence = append(s.evidence, i18n.Textf("the backup's manifest lists as missing: %s", m))
		}
		out = append(out, s)
	}
	return out
}

// findIncompleteLocations checks all snapshot locations together, because the keys may be in a different
// directory than the snapshots. It is skipped if there is a vault, which stores the keys itself,
// and for embedded members, whose snapshots contain the keys.
func findIncompleteLocations(v view.Cluster) []occurrence {
	wanted := wantedParts(v)
	if v.Facts.Config.Vault != nil || v.Facts.Config.Profile().KeysInData || len(wanted) == 0 || !slices.ContainsFunc(v.Snapshots(), v.IsIntactSnapshot) {
		return nil
	}
	have, checked := map[string]bool{}, []string{}
	for _, p := range v.Facts.Config.Snapshots {
		h, ok := v.Facts.Host(p.Host)
		index := slices.IndexFunc(h.Node.Places, func(b cluster.BackupPlace) bool { return b.Path == p.Path })
		if !ok || !h.Reached.OK || index < 0 || !h.Node.Places[index].Parts.OK {
			return nil // the keys may be in this unreadable location
		}
		for _, part := range h.Node.Places[index].Parts.Value {
			have[part] = true
		}
		checked = append(checked, p.Host+":"+p.Path)
	}
	lacks := slices.DeleteFunc(wanted, func(part string) bool { return have[part] })
	if len(lacks) == 0 || len(checked) == 0 {
		return nil
	}
	return []occurrence{occurrenceOf("snapshots", []any{strings.Join(lacks, ", ")}, i18n.Textf("%s: found restorable snapshots, but not %s", view.FirstFew(checked), strings.Join(lacks, ", ")))}
}

// wantedParts returns the keys and configuration that the hosts use and a backup must include.
func wantedParts(v view.Cluster) []string {
	wanted := map[string]bool{}
	for _, k := range kubeHosts(v) {
		for _, f := range k.facts.Identity {
			switch {
			case !f.Digest.OK:
			case f.Name == "ca":
				wanted[cluster.PartCA] = true
			case f.Name == "etcd-ca":
				wanted[cluster.PartEtcdCA] = true
			case f.Name == "service-account-private":
				wanted[cluster.PartAccounts] = true
			}
		}
		if e := k.facts.Encrypt; e.OK && slices.ContainsFunc(e.Value.Keys, func(key string) bool { return key != "identity" }) {
			wanted[cluster.PartEncryption] = true
		}
	}
	return slices.Sorted(maps.Keys(wanted))
}

// findNeverProven reports that there are usable backups, but none was ever test-restored. Only a
// vault records test restores. Nothing is reported while part of the vault is unreadable, because
// the record may be there.
func findNeverProven(v view.Cluster) []occurrence {
	if _, silent := selection.VaultOutage(v); silent || v.Facts.Config.Vault != nil && !v.Facts.Backups.OK {
		return nil
	}
	otherClusters := selection.ForeignBackups(v)
	for _, b := range v.Facts.Backups.Value {
		if _, foreign := otherClusters[b.ID]; !foreign && !b.Proven.IsZero() && !b.Failed && !b.Untrusted {
			return nil
		}
	}
	usable := slices.DeleteFunc(selection.StoredCandidates(v), func(c selection.Candidate) bool {
		return c.Integrity == selection.Unusable || v.SnapshotFiles[c.ID].Trailer == cluster.TrailerMissing
	})
	if len(usable) == 0 {
		return nil
	}
	s := occurrence{subject: usable[0].ID, args: []any{len(usable)}}
	for _, c := range usable[:min(len(usable), cluster.MaxHazardNames)] {
		why := i18n.Textf("test restores of plain files are not recorded")
		if c.Kind == selection.FromVault {
			why = i18n.Textf("no test restore is recorded")
		}
		s.evidence = append(s.evidence, view.Prefixed(c.ID, why))
	}
	return []occurrence{s}
}

// rateNeverProven is not certain if there are snapshot files, whose test restores leave no record.
func rateNeverProven(v view.Cluster, _ occurrence) (Confidence, []i18n.Text) {
	if slices.ContainsFunc(v.Snapshots(), v.IsIntactSnapshot) {
		return Possible, []i18n.Text{i18n.Textf("a manual test restore leaves no record that Salvor can read")}
	}
	return Certain, nil
}

// locationUnreadable reports whether a snapshot location could not be read. The file system of a
// missing directory is only its parent's, which proves nothing.
func locationUnreadable(h cluster.HostFacts, path string) bool {
	return slices.ContainsFunc(h.Node.Places, func(p cluster.BackupPlace) bool { return p.Path == path && !p.Files.OK })
}

// findBackupSameDisk finds snapshots on the same file system as a data dir.
func findBackupSameDisk(v view.Cluster) []occurrence {
	var out []occurrence
	for _, h := range v.Facts.Hosts {
		devices := map[uint64]string{}
		for _, f := range h.Node.FileSystems {
			if f.OK && f.Value.Role == "etcd-data" && f.Value.Device != 0 {
				devices[f.Value.Device] = f.Value.For
			}
		}
		for _, f := range h.Node.FileSystems {
			if data, same := devices[f.Value.Device]; f.OK && f.Value.Role == "snapshots" && same && !locationUnreadable(h, f.Value.For) {
				out = append(out, occurrenceOf(h.Name, []any{f.Value.For, data}, i18n.Textf("%s and %s are on the same file system (%s)", f.Value.For, data, f.Value.Path)))
				break
			}
		}
	}
	return out
}
