package rules

import (
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
)

// Finding codes for backups that cannot be restored or are too old.
const (
	BackupUnusable     Code = "backup-unusable"
	BackupNoDigest     Code = "backup-without-digest"
	BackupOtherCluster Code = "backup-of-other-cluster"
	BackupNone         Code = "backup-none"
	BackupStale        Code = "backup-stale"
)

// AboutBackups reports whether a code describes the backups rather than the cluster.
func (c Code) AboutBackups() bool {
	return slices.Contains([]Code{BackupIncomplete, BackupNeverProven, BackupSameDisk, BackupUnusable, BackupNoDigest, BackupOtherCluster,
		BackupNone, BackupStale}, c)
}

// backupRules detects backups that cannot be restored or are too old.
func backupRules() []rule {
	return []rule{
		{
			code: BackupUnusable, severity: Warning, needs: []Need{NeedSnapshots},
			find: findBackupUnusable, params: []string{"why"},
			title:      "Backup cannot be restored",
			finding:    "{subject} cannot be restored: {why}.",
			repair:     "Take a new snapshot. Rely on this file only if there is no other backup.",
			wrong:      "Using --skip-hash-check, which also restores corrupted data. Trusting `etcdutl snapshot status`, which accepts truncated files.",
			messages:   []string{"snapshot missing hash but --skip-hash-check=false", "expected sha256 […], got […]", "seek …: invalid argument"},
			references: []string{"etcd-io/etcd#18340", "gardener/etcd-backup-restore#749"},
		},
		{
			code: BackupNoDigest, severity: Info, needs: []Need{NeedSnapshots},
			find:     findBackupNoDigest,
			title:    "Backup has no checksum",
			finding:  "{subject} does not end with a checksum. It is a copied db file, or was truncated just before the checksum, so its integrity cannot be verified.",
			repair:   "Save snapshots through etcd (`etcdctl snapshot save`), not by copying member/snap/db.",
			wrong:    "Choosing among such files by size or name.",
			messages: []string{"snapshot missing hash but --skip-hash-check=false"},
		},
		{
			code: BackupOtherCluster, severity: Warning, needs: []Need{NeedSnapshots},
			find: findBackupOfOtherCluster, params: []string{"member", "members"},
			title:   "Backup of another cluster",
			finding: "{subject} lists member {member} ({members} {member|members}), which is not in salvor.yaml. It is a backup of another cluster.",
			repair:  "Move it to where it belongs, and look for this cluster's own backups.",
			wrong:   "Restoring it because it is the newest.",
		},
		{
			code: BackupNone, severity: Warning, needs: []Need{NeedPlaces, NeedSnapshots},
			causes: []Code{BackupUnusable, BackupOtherCluster},
			find:   findBackupNone, params: []string{"places", "files"},
			title:   "No usable backup",
			finding: "{places} snapshot {location holds|locations hold} {files} {file|files}, and none of them can be restored.",
			repair:  "Save a snapshot to another host now: `salvor backup`, or `etcdctl snapshot save` on any member that responds.",
			wrong:   "Waiting until a disk fails.",
		},
		{
			code: BackupStale, severity: Warning, needs: []Need{NeedSnapshots},
			causes: []Code{BackupUnusable, BackupOtherCluster},
			find:   findBackupStale, params: []string{"age", "limit"},
			transient: true,
			title:     "Newest backup is too old",
			finding:   "The newest intact snapshot {subject} is {age} old; the limit is {limit}.",
			repair:    "Save a snapshot now, then find out why the backup job stopped.",
			wrong:     "Counting files without reading them.",
		},
	}
}

// defaultRPO is the maximum age of the newest snapshot if salvor.yaml sets no RPO.
const defaultRPO = 48 * time.Hour

// rpo returns the maximum age of the newest backup.
func rpo(v view.Cluster) time.Duration {
	if limit := time.Duration(v.Facts.Config.Objectives.RPO); limit != 0 {
		return limit
	}
	return defaultRPO
}

func findBackupUnusable(v view.Cluster) []occurrence {
	var out []occurrence
	for _, b := range v.Snapshots() {
		var why i18n.Text
		switch {
		case b.Trailer == "":
			continue // it could not be read, so it is not known to be damaged
		case !b.DB.OK:
			why = b.DB.Explain()
		case b.Trailer == cluster.TrailerWrong:
			why = i18n.Textf("its checksum does not match, so the file has changed since it was saved")
		case len(b.Damage) > 0:
			why = b.Damage[0].Explain()
		}
		if !why.IsZero() {
			out = append(out, occurrenceOf(b.Place(), []any{why}, i18n.Textf("%s: %d {byte|bytes}, trailer %s: %s", b.Path, b.Size, b.Trailer, why)))
		}
	}
	return out
}

func findBackupNoDigest(v view.Cluster) []occurrence {
	var out []occurrence
	for _, b := range v.Snapshots() {
		if b.DB.OK && len(b.Damage) == 0 && b.Trailer == cluster.TrailerMissing {
			out = append(out, occurrenceOf(b.Place(), nil, i18n.Textf("%s: %d {byte|bytes}, no checksum at the end", b.Path, b.Size)))
		}
	}
	return out
}

func findBackupOfOtherCluster(v view.Cluster) []occurrence {
	var out []occurrence
	for _, b := range v.Snapshots() {
		if b.DB.OK && !v.OfThisCluster(b.DB.Value.Members) {
			e := b.DB.Value.Members[0]
			out = append(out, occurrenceOf(b.Place(), []any{e.Name, len(b.DB.Value.Members)}, i18n.Textf("%s lists %s (%v), which is not in salvor.yaml", b.Path, e.Name, e.PeerURLs)))
		}
	}
	return out
}

// findBackupNone reports that all configured snapshot locations were read and none holds a restorable
// backup.
func findBackupNone(v view.Cluster) []occurrence {
	if len(v.Facts.Config.Snapshots) == 0 {
		return nil
	}
	read := 0
	for _, h := range v.Facts.Hosts {
		for _, p := range h.Node.Places {
			if !p.Files.OK {
				return nil // a backup may be in this unreadable location
			}
			read++
		}
		if !h.Reached.OK {
			for _, p := range v.Facts.Config.Snapshots {
				if p.Host == h.Name {
					return nil
				}
			}
		}
	}
	usableCopy := func(c selection.Candidate) bool {
		return c.Kind == selection.FromCopy && c.Integrity != selection.Unusable
	}
	if read == 0 || slices.ContainsFunc(selection.StoredCandidates(v), usableCopy) {
		return nil
	}
	for _, b := range v.Snapshots() {
		if v.IsIntactSnapshot(b) || b.MayBeIntact() {
			return nil
		}
	}
	return []occurrence{occurrenceOf("snapshots", []any{read, len(v.Snapshots())},
		i18n.Textf("%d {location|locations}, %d {file|files}, none restorable", read, len(v.Snapshots())))}
}

// findBackupStale reports that the newest intact snapshot is older than the RPO, unless an unread one may be recent.
func findBackupStale(v view.Cluster) []occurrence {
	limit := rpo(v)
	var newest *view.Snapshot
	for _, b := range v.Snapshots() {
		if v.IsIntactSnapshot(b) && (newest == nil || b.SavedAt().After(newest.SavedAt())) {
			newest = &b
		}
	}
	if newest == nil || v.Facts.At.Sub(newest.SavedAt()) <= limit {
		return nil
	}
	for _, b := range v.Snapshots() {
		if b.MayBeIntact() && v.Facts.At.Sub(b.SavedAt()) <= limit {
			return nil
		}
	}
	age := v.Facts.At.Sub(newest.SavedAt()).Round(time.Minute)
	return []occurrence{occurrenceOf(newest.Place(), []any{age, limit}, i18n.Textf("%s was written %s ago; the limit is %s", newest.Path, age, limit))}
}
