package rules

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// Finding codes for a damaged WAL.
const (
	WALMissing  Code = "etcd-wal-missing"
	WALDamaged  Code = "etcd-wal-damaged"
	WALTornTail Code = "etcd-wal-torn-tail"
)

// walRules detects a damaged or missing WAL.
func walRules() []rule {
	return []rule{
		{
			code: WALMissing, severity: Critical, needs: []Need{NeedDisk},
			causes: []Code{DataDirUnmounted, FilesDeleted},
			find:   findDamage(cluster.DamageWALMissing), params: []string{"file", "offset", "what"},
			title:    "WAL is missing, in whole or in part",
			finding:  "{subject}: the write-ahead log is missing, in whole or in part: {what}. It was deleted or moved. Do not start etcd on this data dir.",
			repair:   "If the WAL was only moved, put it back. If not, `salvor recover` replaces the member. Without a quorum, use `--source` to recover the data in its db.",
			wrong:    "Starting it: etcd 3.4 starts and loses every write until its index has caught up, and newer versions hang.",
			messages: []string{"failed to publish local member to cluster through raft", "etcdserver: request timed out"},
		},
		{
			code: WALDamaged, severity: Critical, needs: []Need{NeedDisk},
			find: findDamage(cluster.DamageWAL), params: []string{"file", "offset", "what"},
			extraEvidence: lastExitEvidence("etcd"),
			title:         "WAL is damaged",
			finding:       "{subject}: the write-ahead log is damaged before its end: {file}: {what}. etcd does not start with it. Do not delete WAL files: acknowledged writes would disappear silently.",
			repair:        "Run `salvor recover`. If there is a quorum, it replaces the member. Otherwise it uses what the WAL and the db still hold. The db usually has the writes from before the damage.",
			wrong:         "Deleting the damaged file or the whole WAL: acknowledged writes disappear, and newer versions of etcd hang. \"discovery failed\" in the log has nothing to do with discovery.",
			messages:      []string{"walpb: crc mismatch", "wal: max entry size limit exceeded", "discovery failed", "conflicting metadata found"},
			versions:      "etcd 3.3.21: false alarm after a WAL purge (etcd#11918)",
			references:    []string{"etcd-io/etcd#11488", "etcd-io/etcd#12487", "etcd-io/etcd#5664"},
		},
		{
			code: WALTornTail, severity: Info, needs: []Need{NeedDisk},
			find: findDamage(cluster.DamageTornTail), params: []string{"file", "offset", "what"},
			title:      "Last WAL record is incomplete",
			finding:    "{subject}: the last record of {file} is incomplete, as after a power cut. That write was never acknowledged; etcd repairs this itself when it starts.",
			repair:     "Start the member: etcd truncates the record by itself. Versions before 3.5.7 do not, so truncate a copy of the file after its last complete record.",
			wrong:      "Deleting WAL files because of it.",
			messages:   []string{"repaired WAL", "unexpected EOF"},
			versions:   "etcd ≥3.5.7, 3.6, 3.7; 3.4 and ≤3.5.6 do not repair it",
			references: []string{"etcd-io/etcd#15069"},
		},
	}
}

// findDamage returns a detector for members with the given kinds of damage.
func findDamage(kinds ...cluster.DamageKind) func(view.Cluster) []occurrence {
	return func(v view.Cluster) []occurrence {
		var out []occurrence
		for _, m := range v.Members {
			if !m.Facts.Disk.OK || m.Facts.Disk.Value.State != cluster.DirData || m.HasOnlyBlankDB() {
				continue
			}
			if s, ok := damageOf(m, kinds); ok {
				out = append(out, s)
			}
		}
		return out
	}
}

// damageOf returns the occurrence for a member's damage of the given kinds, if it has any.
func damageOf(m view.Member, kinds []cluster.DamageKind) (occurrence, bool) {
	s := occurrence{subject: m.Config.Name}
	for _, d := range m.Facts.Disk.Value.Damage {
		if !slices.Contains(kinds, d.Kind) {
			continue
		}
		where := i18n.Verbatim(d.File)
		if d.Offset >= 0 {
			where = i18n.Textf("%s at offset %d", d.File, d.Offset)
		}
		s.evidence = append(s.evidence, i18n.Join([]i18n.Text{where, d.Explain()}, ": "))
		if len(s.args) == 0 {
			s.args = []any{d.File, d.Offset, d.Explain()}
		}
	}
	return s, len(s.evidence) > 0
}
