package rules

import (
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// FilesDeleted is the finding code for data that exists only in running processes.
const FilesDeleted Code = "etcd-runs-on-deleted-files"

// deletedFileRules detects members whose files were deleted while they run.
func deletedFileRules() []rule {
	return []rule{
		{
			code: FilesDeleted, severity: Critical, needs: []Need{NeedProcess, NeedDisk, NeedLive},
			find: findDeletedFiles, params: []string{"dir"},
			title:      "Member runs on deleted files",
			finding:    "{subject} is still running, but its db or WAL in {dir} was deleted. Do not restart it: those files exist only as long as its process.",
			repair:     "Run `salvor recover` at once. It first saves the data from the running process. If a whole directory was deleted, etcd exits within 30 seconds.",
			wrong:      "Restarting etcd or its host, or restoring a backup: each discards the open files.",
			references: []string{"etcd-io/etcd#13521"},
		},
	}
}

// findDeletedFiles leaves out a member that is simply replaced, because a quorum has its data on disk.
func findDeletedFiles(v view.Cluster) (out []occurrence) {
	for _, m := range v.OnDeletedFiles() {
		if m.CanRewriteDB() || len(v.IntactVoters()) < v.Quorum {
			out = append(out, occurrenceOf(m.Config.Name, []any{m.Config.DataDir},
				i18n.Textf("process %d responds at revision %d without its files", m.Facts.Process.Value.PID, m.Facts.Live.Value.Revision)))
		}
	}
	return out
}
