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
			title: text{"Backup cannot be restored", "备份无法恢复"},
			finding: text{
				"{subject} cannot be restored: {why}.",
				"{subject} 无法用于恢复：{why}。",
			},
			repair: text{
				"Take a new snapshot. Rely on this file only if there is no other backup.",
				"重新保存一份。除非没有别的备份，否则不要依赖这个文件。",
			},
			wrong: text{
				"Using --skip-hash-check, which also restores corrupted data. Trusting `etcdutl snapshot status`, which accepts truncated files.",
				"--skip-hash-check 会把出错的字节也恢复进去；`etcdutl snapshot status` 查不出被截断的文件。",
			},
			messages:   []string{"snapshot missing hash but --skip-hash-check=false", "expected sha256 […], got […]", "seek …: invalid argument"},
			references: []string{"etcd-io/etcd#18340", "gardener/etcd-backup-restore#749"},
		},
		{
			code: BackupNoDigest, severity: Info, needs: []Need{NeedSnapshots},
			find:  findBackupNoDigest,
			title: text{"Backup has no checksum", "备份没有校验和"},
			finding: text{
				"{subject} does not end with a checksum. It is a copied db file, or was truncated just before the checksum, so its integrity cannot be verified.",
				"{subject} 末尾没有校验和：它是直接拷贝的 db 文件，或恰好在那里被截断。无法确认它是完整的。",
			},
			repair: text{
				"Save snapshots through etcd (`etcdctl snapshot save`), not by copying member/snap/db.",
				"通过 etcd 保存快照（`etcdctl snapshot save`），不要拷贝 member/snap/db。",
			},
			wrong: text{
				"Choosing among such files by size or name.",
				"按大小或文件名在这类文件中挑选。",
			},
			messages: []string{"snapshot missing hash but --skip-hash-check=false"},
		},
		{
			code: BackupOtherCluster, severity: Warning, needs: []Need{NeedSnapshots},
			find: findBackupOfOtherCluster, params: []string{"member", "members"},
			title: text{"Backup of another cluster", "备份属于另一个集群"},
			finding: text{
				"{subject} lists member {member} ({members} members), which is not in salvor.yaml. It is a backup of another cluster.",
				"{subject} 中的成员 {member}（共 {members} 个）不在 salvor.yaml 中：它是另一个集群的备份。",
			},
			repair: text{
				"Move it to where it belongs, and look for this cluster's own backups.",
				"把它移到该放的地方，再找本集群自己的备份。",
			},
			wrong: text{
				"Restoring it because it is the newest.",
				"因为它最新就用它恢复。",
			},
		},
		{
			code: BackupNone, severity: Warning, needs: []Need{NeedPlaces, NeedSnapshots},
			causes: []Code{BackupUnusable, BackupOtherCluster},
			find:   findBackupNone, params: []string{"places", "files"},
			title: text{"No usable backup", "没有可用的备份"},
			finding: text{
				"{places} snapshot locations hold {files} files, and none of them can be restored.",
				"{places} 个快照目录中共有 {files} 个文件，没有一个能用于恢复。",
			},
			repair: text{
				"Save a snapshot to another host now: `salvor backup`, or `etcdctl snapshot save` on any member that responds.",
				"现在就把快照保存到另一台主机：执行 `salvor backup`，或在任一有应答的成员上执行 `etcdctl snapshot save`。",
			},
			wrong: text{
				"Waiting until a disk fails.",
				"等到磁盘坏了再说。",
			},
		},
		{
			code: BackupStale, severity: Warning, needs: []Need{NeedSnapshots},
			causes: []Code{BackupUnusable, BackupOtherCluster},
			find:   findBackupStale, params: []string{"age", "limit"},
			transient: true,
			title:     text{"Newest backup is too old", "最新备份过旧"},
			finding: text{
				"The newest intact snapshot {subject} is {age} old; the limit is {limit}.",
				"最新的完好快照 {subject} 距今 {age}，上限为 {limit}。",
			},
			repair: text{
				"Save a snapshot now, then find out why the backup job stopped.",
				"立即保存快照，再查明备份任务为何停了。",
			},
			wrong: text{
				"Counting files without reading them.",
				"只数文件个数，不看内容。",
			},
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
			out = append(out, occurrenceOf(b.Place(), []any{why}, i18n.Textf("%s: %d bytes, trailer %s: %s", b.Path, b.Size, b.Trailer, why)))
		}
	}
	return out
}

func findBackupNoDigest(v view.Cluster) []occurrence {
	var out []occurrence
	for _, b := range v.Snapshots() {
		if b.DB.OK && len(b.Damage) == 0 && b.Trailer == cluster.TrailerMissing {
			out = append(out, occurrenceOf(b.Place(), nil, i18n.Textf("%s: %d bytes, no checksum at the end", b.Path, b.Size)))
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
	return []occurrence{occurrenceOf("snapshots", []any{read, len(v.Snapshots())}, i18n.Textf("%d locations, %d files, none restorable", read, len(v.Snapshots())))}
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
