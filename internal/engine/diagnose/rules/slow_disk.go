package rules

import (
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// DiskSlow is the finding code for a disk that etcd has measured to be too slow.
const DiskSlow Code = "etcd-disk-slow"

// slowDiskRules detects a slow disk.
func slowDiskRules() []rule {
	return []rule{
		{
			code: DiskSlow, severity: Warning, needs: []Need{NeedMetrics, NeedLogs},
			find: findSlowDisk, params: []string{"fsync", "commit"},
			transient:  true,
			title:      "Disk is too slow for etcd",
			finding:    "{subject}: {the 99th percentile is {fsync} s for WAL fsyncs and {commit} s for db commits. }This disk is too slow for etcd.",
			repair:     "Move other load, such as a backup job, off that disk, or move the data dir to a faster disk.",
			wrong:      "Restoring a backup because etcd seems broken.",
			messages:   []string{"slow fdatasync took", "wal: sync duration of …, expected less than 1s", "apply request took too long"},
			references: []string{"etcd-io/etcd#13587", "etcd-io/etcd#15247", "k3s-io/k3s#2853"},
		},
	}
}

// slowFsync and slowCommit are the 99th percentile latencies, in seconds, above which a disk is too
// slow. For comparison, etcd's own alerts (contrib/mixin) use 1 s for fsync and 0.25 s for commits.
const (
	slowFsync  = 1.0
	slowCommit = 1.0
)

// minSlowSyncs is how many slow fsyncs in the log show a slow disk without the metrics.
const minSlowSyncs = 3

// slowSyncAge is how long after its last slow fsync a disk still counts as slow.
const slowSyncAge = time.Minute

// findSlowDisk also reads the log of a member that is not serving. A stalled etcd may not serve its
// metrics, and after a long uptime their percentiles hide a disk that has only just become slow.
func findSlowDisk(v view.Cluster) (out []occurrence) {
	for _, m := range v.Members {
		var s occurrence
		switch metrics := m.Facts.Metrics.Value; {
		case hasSlowPercentiles(m):
			s = occurrenceOf(m.Config.Name, []any{metrics.FsyncP99, metrics.CommitP99},
				i18n.Textf("99th percentile since start: WAL fsync ≤%g s, backend commit ≤%g s", metrics.FsyncP99, metrics.CommitP99))
		case !m.Linearizable() && diskStalls(v, m):
			s = occurrenceOf(m.Config.Name, []any{"", ""}, slowSyncs(v, m).evidence())
		default:
			continue
		}
		s.evidence = append(s.evidence, ioPressure(v, m.Config.Host)...)
		out = append(out, s)
	}
	return out
}

func hasSlowPercentiles(m view.Member) bool {
	metrics := m.Facts.Metrics
	return metrics.OK && (metrics.Value.FsyncP99 > slowFsync || metrics.Value.CommitP99 > slowCommit)
}

// slowSyncs returns the slow fsyncs that a member is still logging, or the zero value.
func slowSyncs(v view.Cluster, m view.Member) logMatch {
	for _, s := range logMatches(v, cluster.CauseSlowDisk) {
		if s.subject == m.Config.Name && !s.fromEarlierRun && s.now.Sub(s.logged.Last) <= slowSyncAge {
			return s
		}
	}
	return logMatch{}
}

// diskStalls reports whether a running member's disk is slow now, and so can explain an outage. The
// percentiles cover the whole uptime, so a readable log must confirm them.
func diskStalls(v view.Cluster, m view.Member) bool {
	logged := slowSyncs(v, m).recentCount()
	if hasSlowPercentiles(m) {
		return logged > 0 || !hasLog(v, m.Config.Host, "etcd")
	}
	return m.Running() && logged >= minSlowSyncs
}
