package rules

import (
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// Finding codes for data dirs without data.
const (
	DataDirUnmounted Code = "data-dir-unmounted"
	DataDirLost      Code = "etcd-data-dir-lost"
	AllMembersLost   Code = "etcd-all-members-lost"
	DataDirForeign   Code = "etcd-data-dir-foreign"
)

// dataDirRules detects data dirs without data.
func dataDirRules() []rule {
	return []rule{
		{
			code: DataDirUnmounted, severity: Critical, needs: []Need{NeedDisk, NeedMount},
			find: findUnmounted, params: []string{"volume", "from", "dir", "state", "wal"},
			title: text{"Volume of the data dir is not mounted", "数据目录所在的卷未挂载"},
			finding: text{
				"{subject}: {volume} should be mounted according to {from}, but it is not. That is why {the data dir {dir} appears {state}}{the WAL dir {wal} has no WAL}. There is no sign that data is lost.",
				"{subject}：{from} 要求挂载 {volume}，但它没有挂载。所以{数据目录 {dir} 看起来是 {state}}{在 WAL 目录 {wal} 中看不到 WAL}；没有迹象表明数据已丢失。",
			},
			repair: text{
				"Stop etcd on that host if it is running, mount the volume, check the data dir, and run `salvor diagnose` again. If the path is a dangling symlink and its data is permanently lost, create an empty directory at the link's target.",
				"如果 etcd 在运行，先停掉；挂载该卷，确认数据目录，然后重新运行 `salvor diagnose`。如果是符号链接指向的目录不存在，且其数据确已永久丢失，请在它指向的位置建一个空目录。",
			},
			wrong: text{
				"Replacing or rebuilding the member, or starting it on the empty directory: it writes a second data dir under the mount point, and the real data no longer matches the cluster when it returns.",
				"替换或重建该成员，或在空目录上启动它：它会在挂载点下写出第二个数据目录，等真正的数据再出现时，身份已经对不上了。",
			},
		},
		{
			code: DataDirLost, severity: Critical, needs: []Need{NeedDisk},
			causes: []Code{DataDirUnmounted, NodeReset, ServerOnSQLite, FilesDeleted},
			find:   findLostDataDirs, params: []string{"dir", "state"},
			title: text{"Data dir is gone", "成员数据目录丢失"},
			finding: text{
				"{subject}: the data dir {dir} is {state}. This member's copy of the data is lost, unless it is on a volume that is not mounted.",
				"{subject}：数据目录 {dir} 不存在或为空（{state}）。除非是卷没有挂载，否则该成员的那份数据已经丢失。",
			},
			repair: text{
				"Run `salvor recover`. If there is a quorum, it replaces the member by removing it, adding it as a learner and promoting it. Otherwise it rebuilds the cluster from the best surviving disk.",
				"执行 `salvor recover`。quorum 还在时替换该成员：先移除，再以 learner 加入，然后提升；quorum 不在时，用幸存磁盘中最完整的一份重建集群。",
			},
			wrong: text{
				"Starting the member on an empty directory with its old identity; adding the new member before the old one is removed.",
				"用旧身份在空目录上启动；还没移除旧成员就添加新成员。",
			},
			references: []string{"etcd-io/etcd#13509", "kubernetes/kubeadm#1300"},
		},
		{
			code: AllMembersLost, severity: Critical, needs: []Need{NeedDisk},
			causes: []Code{DataDirLost, DataDirUnmounted},
			find:   findAllLost, params: []string{"count"},
			title: text{"All members have lost their data", "所有成员的数据都已丢失"},
			finding: text{
				"All {count} members have lost their data dirs. Only a backup has the data.",
				"全部 {count} 个成员的数据目录都已丢失。只有备份里还有数据。",
			},
			repair: text{
				"`salvor recover` restores the newest intact backup on all members, with a new cluster token and a revision bump. It asks you to accept the loss first.",
				"`salvor recover` 会用最新的完好备份恢复所有成员，并使用新的 cluster token、抬高 revision。执行前会要求你确认丢失。",
			},
			wrong: text{
				"`kubeadm init` to get the cluster back: it creates new CAs and keys, which do not match the old data.",
				"用 `kubeadm init` 找回集群：它会生成新的 CA 和密钥，与旧数据对不上。",
			},
		},
		{
			code: DataDirForeign, severity: Critical, needs: []Need{NeedDisk},
			causes: []Code{DataDirUnmounted},
			find:   findForeignDataDirs, params: []string{"dir"},
			title: text{"Data dir holds no etcd data", "数据目录里不是 etcd 数据"},
			finding: text{
				"{subject}: {dir} holds files, but no etcd data. The path may be wrong, or a volume may not be mounted.",
				"{subject}：{dir} 里有文件，但不是 etcd 数据。请检查路径是否写错、卷是否没有挂载。",
			},
			repair: text{
				"Check dataDir in salvor.yaml, --data-dir of the process, and that the volume is mounted.",
				"核对 salvor.yaml 中的 dataDir、进程的 --data-dir，以及卷是否已挂载。",
			},
			wrong: text{
				"Emptying the directory.",
				"清空该目录。",
			},
		},
	}
}

func findUnmounted(v view.Cluster) []occurrence {
	var out []occurrence
	for _, m := range v.Members {
		f := m.Facts.Mount.Value
		switch {
		case !m.Unmounted():
		case f.ExpectedFor != "": // the volume is for a separate WAL dir
			out = append(out, occurrenceOf(m.Config.Name, []any{f.Expected, f.ExpectedBy, "", "", f.ExpectedFor},
				i18n.Textf("%s expects %s to be mounted; the WAL dir is %s", f.ExpectedBy, f.Expected, f.ExpectedFor)))
		default:
			out = append(out, occurrenceOf(m.Config.Name, []any{f.Expected, f.ExpectedBy, m.Facts.Disk.Value.Path, m.Facts.Disk.Value.State, ""},
				i18n.Textf("%s expects %s to be mounted; %s is currently on %s", f.ExpectedBy, f.Expected, m.Facts.Disk.Value.Path, f.MountPoint)))
		}
	}
	return out
}

func findLostDataDirs(v view.Cluster) []occurrence {
	var out []occurrence
	for _, m := range v.Members {
		d := m.Facts.Disk
		switch {
		case m.HasOnlyBlankDB():
			out = append(out, occurrenceOf(m.Config.Name, []any{d.Value.Path, cluster.DirEmpty},
				i18n.Textf("%s has no WAL and an unused db, which a failed start leaves behind", d.Value.Path)))
		case d.OK && (d.Value.State == cluster.DirAbsent || d.Value.State == cluster.DirEmpty):
			out = append(out, occurrenceOf(m.Config.Name, []any{d.Value.Path, d.Value.State},
				i18n.Textf("%s is %s", d.Value.Path, d.Value.State)))
		}
	}
	return out
}

func findAllLost(v view.Cluster) []occurrence {
	lost := v.InState(cluster.StateLost)
	if len(lost) == 0 || len(lost) < len(v.Members) || len(v.Unconfigured) > 0 {
		return nil
	}
	s := occurrence{subject: "etcd", args: []any{len(lost)}}
	for _, m := range lost {
		if m.Facts.Live.OK {
			return nil
		}
		s.evidence = append(s.evidence, i18n.Textf("%s: %s is %s", m.Config.Name, m.Facts.Disk.Value.Path, m.Facts.Disk.Value.State))
	}
	return []occurrence{s}
}

func findForeignDataDirs(v view.Cluster) []occurrence {
	var out []occurrence
	for _, m := range v.Members {
		if d := m.Facts.Disk; d.OK && d.Value.State == cluster.DirForeign {
			out = append(out, occurrenceOf(m.Config.Name, []any{d.Value.Path}, i18n.Textf("%s has no member directory", d.Value.Path)))
		}
	}
	return out
}
