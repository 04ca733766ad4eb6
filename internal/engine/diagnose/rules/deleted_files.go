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
			title: text{"Member runs on deleted files", "成员依靠已删除的文件运行"},
			finding: text{
				"{subject} is still running, but its db or WAL in {dir} was deleted. Do not restart it: those files exist only as long as its process.",
				"{subject} 仍在运行，但它在 {dir} 中的 db 或 WAL 已被删除。不要重启它：进程一退出，这些文件就不复存在。",
			},
			repair: text{
				"Run `salvor recover` at once. It first saves the data from the running process. If a whole directory was deleted, etcd exits within 30 seconds.",
				"立即执行 `salvor recover`，它会先从运行中的进程保存数据。如果整个目录被删除，etcd 会在 30 秒内退出。",
			},
			wrong: text{
				"Restarting etcd or its host, or restoring a backup: each discards the open files.",
				"重启 etcd 或主机，或恢复备份：都会丢掉仍然打开着的文件。",
			},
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
