package rules

import (
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// Finding codes for a damaged db, and for a db and a WAL that do not match.
const (
	DBDamaged         Code = "etcd-db-damaged"
	DBTruncated       Code = "etcd-db-truncated"
	SnapDBMissing     Code = "etcd-snap-db-missing"
	DBBehindLog       Code = "etcd-db-behind-snapshot"
	WALOfOtherHistory Code = "etcd-log-of-other-life"
	OldMembers        Code = "etcd-db-lists-old-members"
	WALBehindDB       Code = "etcd-wal-behind-db"
)

// dbRules detects a damaged db, and a db and a WAL that do not match.
func dbRules() []rule {
	return []rule{
		{
			code: DBDamaged, severity: Critical, needs: []Need{NeedDisk},
			find: findDamage(cluster.DamageDB, cluster.DamageFreeList), params: []string{"file", "offset", "what"},
			extraEvidence: lastExitEvidence("etcd"),
			title:         "db is damaged",
			finding:       "{subject}: the db is damaged: {file}: {what}. Do not defragment it, and do not delete it.",
			repair:        "Run `salvor recover`. If there is a quorum, it replaces the member. Otherwise it replays this member's WAL on another member's db. If there is no such db, use `--source` to recover the pages that are still readable.",
			wrong:         "Defragmenting it; deleting the member directory of a single-node cluster.",
			messages:      []string{"freepages: failed to get all reachable pages", "assertion failed: Page expected to be", "invalid freelist page", "failed to open database … invalid database", "mvcc: range cannot find rev"},
			references:    []string{"etcd-io/bbolt#335", "etcd-io/bbolt#446", "etcd-io/bbolt#705", "kubernetes/kubernetes#88574"},
		},
		{
			code: DBTruncated, severity: Critical, needs: []Need{NeedDisk},
			find: findDamage(cluster.DamageDBTruncated), params: []string{"file", "offset", "what"},
			extraEvidence: lastExitEvidence("etcd"),
			title:         "db file is truncated",
			finding:       "{subject}: the db file is shorter than the size recorded in it: {file}: {what}. etcd and etcdutl crash on it with SIGBUS.",
			repair:        "Run `salvor recover`, as for a damaged db. Then find the cause, such as an interrupted copy or a full disk.",
			wrong:         "Running etcdutl on the only copy.",
			messages:      []string{"unexpected fault address", "SIGBUS"},
		},
		{
			code: SnapDBMissing, severity: Critical, needs: []Need{NeedDisk},
			causes: []Code{FilesDeleted},
			find:   findDamage(cluster.DamageDBMissing), params: []string{"file", "offset", "what"},
			extraEvidence: lastExitEvidence("etcd"),
			title:         "db is missing",
			finding:       "{subject}: {what}. etcd cannot start from the WAL alone.",
			repair:        "Run `salvor recover`. If there is a quorum, it replaces the member. Otherwise it replays this member's WAL on another member's db.",
			wrong:         "Moving the snap directory away so that etcd replays everything: that works only if the WAL goes back to the first entry, and etcd 3.7 panics.",
			messages:      []string{"failed to recover v3 backend from snapshot", "failed to find database snapshot file", "snap: snapshot file doesn't exist"},
			references:    []string{"etcd-io/etcd#11949", "etcd-io/etcd#12237", "rancher/rancher#35248"},
		},
		{
			code: DBBehindLog, severity: Critical, needs: []Need{NeedDisk},
			causes: []Code{SnapDBMissing, DBDamaged, DBTruncated},
			find:   findDBBehind, params: []string{"index", "snapshot"},
			title:    "db is older than its WAL",
			finding:  "{subject}: the db ends at index {index}, but the WAL records a snapshot at index {snapshot}. etcd cannot start from a db that is older than that.",
			repair:   "`salvor recover` replaces the member, or replays its WAL on another member's db.",
			wrong:    "Putting an old db in place.",
			messages: []string{"failed to recover v3 backend from snapshot"},
		},
		{
			code: WALOfOtherHistory, severity: Critical, needs: []Need{NeedDisk},
			find: findDamage(cluster.DamageOtherLog), params: []string{"file", "offset", "what"},
			title:      "db and WAL do not belong together",
			finding:    "{subject}: {what}. A restore or a copy replaced only one of the two (etcdutl needs --wal-dir if the WAL has its own directory). Do not start the member: etcd would replay one history onto the data of another.",
			repair:     "Decide which of the two is correct, but keep both. With a quorum, or with another intact member, `salvor recover` replaces this one.",
			wrong:      "Starting it to see whether it works.",
			messages:   []string{"failed to recover v3 backend from snapshot"},
			references: []string{"etcd-io/etcd#9109", "etcd-io/etcd#9021"},
		},
		{
			code: OldMembers, severity: Critical, needs: []Need{NeedDisk},
			find: findDamage(cluster.DamageOldMembers), params: []string{"file", "offset", "what"},
			title:      "db lists the members from before the restore",
			finding:    "{subject}: {what}. An etcd on this data runs but never elects a leader. The data itself is intact.",
			repair:     "`salvor recover` rebuilds the data dir from its own data. Or restore the snapshot again with the etcdutl that matches the running etcd version.",
			wrong:      "Restarting it, or restoring again with the same old etcdctl.",
			messages:   []string{"failed to find remote peer in cluster"},
			versions:   "restored by etcdctl 3.4, started by etcd ≥3.6",
			references: []string{"sandervanvugt/cka#34"},
		},
		{
			code: WALBehindDB, severity: Critical, needs: []Need{NeedDisk},
			causes: []Code{WALMissing, WALDamaged},
			find:   findDamage(cluster.DamageBehind), params: []string{"file", "offset", "what"},
			title:    "WAL ends before its db",
			finding:  "{subject}: {what}. This does not happen to a healthy member: the WAL was removed or replaced. Do not start the member: it may hang, or lose new writes silently.",
			repair:   "Stop the member and put the correct WAL back. If it is lost, `salvor recover` replaces the member. Without a quorum, use `--source` to recover the data in its db.",
			wrong:    "Waiting until it catches up by itself: until then every acknowledged write is lost.",
			messages: []string{"etcdserver: request timed out", "failed to publish local member"},
		},
	}
}

// findDBBehind finds dbs that end before the snapshot record at which their WAL starts.
func findDBBehind(v view.Cluster) []occurrence {
	var out []occurrence
	for _, m := range v.Members {
		d := m.Facts.Disk
		ci, snap := d.Value.DB.Value.ConsistentIndex, d.Value.Log.Value.SnapshotIndex
		if d.OK && d.Value.State == cluster.DirData && m.DBOlderThanWAL() && !m.HasMismatchedWAL() {
			out = append(out, occurrenceOf(m.Config.Name, []any{ci, snap},
				i18n.Textf("%s: consistent index %d, newest snapshot record in the WAL at index %d", m.Config.DB(), ci, snap)))
		}
	}
	return out
}
