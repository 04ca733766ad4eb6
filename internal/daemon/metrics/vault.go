package metrics

import (
	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/vault"
	"github.com/salvor-project/salvor/internal/vault/raftlog"
	"github.com/salvor-project/salvor/internal/vault/retention"
)

// Vault returns the health of a vault and of its newest backups.
func Vault(s backup.Status) Set {
	var m Set
	written := map[string]bool{}
	for _, c := range s.Clusters {
		if written[c.Cluster.Name] {
			continue // an earlier cluster of the same name, whose series would mix with the current one's
		}
		written[c.Cluster.Name] = true
		for _, row := range []struct {
			which string
			of    retention.BackupStatus
		}{{"newest", c.Newest}, {"proven", c.Proven}, {"offline", c.LastOffline}} {
			if row.of.Backup == "" {
				continue
			}
			l := []string{"cluster", c.Cluster.Name, "which", row.which}
			m.Add("salvor_vault_backup_created_seconds", "Creation time of the backup, in Unix seconds.", float64(row.of.Created.Unix()), l...)
			m.Add("salvor_vault_backup_age_seconds", "Age of the backup.", row.of.Age.Seconds(), l...)
			m.Add("salvor_vault_backup_copies", "Number of intact copies of the backup.", float64(len(row.of.Copies)), l...)
			m.Add("salvor_vault_backup_media", "Number of media that store the backup.", float64(len(row.of.Media)), l...)
			m.Add("salvor_vault_backup_offsite", "Number of offsite copies.", float64(row.of.Offsite), l...)
			m.Add("salvor_vault_backup_offline", "Number of offline copies.", float64(row.of.Offline), l...)
			m.Add("salvor_vault_backup_immutable", "Number of copies with a retention lock.", float64(row.of.Immutable), l...)
		}
		m.Add("salvor_vault_missing", "Number of unmet objectives.", float64(len(c.Lacks)+len(c.Newest.Missing)+len(c.Proven.Missing)), "cluster", c.Cluster.Name)
	}
	for _, t := range s.Targets {
		m.Add("salvor_vault_target_up", "1 if the target responded.", Bool(t.Err == nil), "target", t.Name)
	}
	counts := map[vault.ProblemCode]int{}
	for _, p := range s.Problems {
		counts[p.Code]++
	}
	for code, n := range counts {
		m.Add("salvor_vault_problems", "Number of problems in the vault, by code.", float64(n), "code", string(code))
	}
	m.Add("salvor_vault_ok", "1 if every objective is met and there are no problems.", Bool(s.OK))
	m.Add("salvor_vault_judged_seconds", "Time of this status check, in Unix seconds.", float64(s.At.Unix()))
	return m
}

// Log returns the state of the shipped log on each target.
func Log(all []raftlog.Status) Set {
	var m Set
	for _, s := range all {
		m.Add("salvor_log_unshipped_seconds", "Age of the oldest entry that is not on the target yet.", s.BehindSeconds, "target", s.Target)
		m.Add("salvor_log_last_index", "Index of the last entry on the target.", float64(s.Last), "target", s.Target)
		for _, state := range []raftlog.State{raftlog.UpToDate, raftlog.Behind, raftlog.Gapped, raftlog.Stopped, raftlog.Unreadable} {
			m.Add("salvor_log_state", "1 for the current state of the shipped log on the target.", Bool(s.State == state), "target", s.Target, "state", string(state))
		}
		if s.Gap != nil {
			m.Add("salvor_log_gap_from_index", "Index of the first entry of the newest gap.", float64(s.Gap.From), "target", s.Target)
			m.Add("salvor_log_gap_to_index", "Index of the last entry of the newest gap.", float64(s.Gap.To), "target", s.Target)
		}
	}
	return m
}

// Shipper returns the shipping metrics that only an agent knows.
func Shipper(shipping bool, spooled int64) Set {
	var m Set
	m.Add("salvor_log_shipping", "1 while this agent holds the lease to ship the WAL.", Bool(shipping))
	m.Add("salvor_log_spool_bytes", "Size of the WAL files that are kept until all targets have them.", float64(spooled))
	return m
}
