package view

import (
	"github.com/salvor-project/salvor/internal/base/cluster"
)

// RunsOnDeletedFiles reports whether a member responds although its db or WAL is gone. What it has in
// those files is lost when its process exits.
func (m Member) RunsOnDeletedFiles() bool {
	start := m.Facts.Start.Value
	filesAreElsewhere := start.UnexpectedDir != "" || start.Unmounted || start.WALUnmounted != "" || m.Unmounted()
	walGone := m.HasDamage(cluster.DamageWALMissing) && !m.Facts.Disk.Value.Log.OK
	gone := m.DirGone() || walGone || m.HasDamage(cluster.DamageDBMissing)
	return m.Facts.Live.OK && m.Facts.Process.Value.Running && gone && !filesAreElsewhere
}

// CanRewriteDB reports whether only the db was deleted under a running voter, which can then write it again.
func (m Member) CanRewriteDB() bool {
	d := m.Facts.Disk.Value
	restIsThere := d.Log.OK && !d.SnapDirLost && !m.HasDamage(cluster.DamageWALMissing)
	return m.RunsOnDeletedFiles() && restIsThere && !m.Facts.Live.Value.Learner
}

// OnDeletedFiles returns the voters of the lineage that run on deleted files.
func (v Cluster) OnDeletedFiles() (out []Member) {
	for _, m := range v.Members {
		if m.RunsOnDeletedFiles() && v.SameLineage(m) && v.IsVoter(m) {
			out = append(out, m)
		}
	}
	return out
}
