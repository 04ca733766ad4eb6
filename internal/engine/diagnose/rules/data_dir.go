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
			title:   "Volume of the data dir is not mounted",
			finding: "{subject}: {volume} should be mounted according to {from}, but it is not. That is why {the data dir {dir} appears {state}}{the WAL dir {wal} has no WAL}. There is no sign that data is lost.",
			repair:  "Stop etcd on that host if it is running, mount the volume, check the data dir, and run `salvor diagnose` again. If the path is a dangling symlink and its data is permanently lost, create an empty directory at the link's target.",
			wrong:   "Replacing or rebuilding the member, or starting it on the empty directory: it writes a second data dir under the mount point, and the real data no longer matches the cluster when it returns.",
		},
		{
			code: DataDirLost, severity: Critical, needs: []Need{NeedDisk},
			causes: []Code{DataDirUnmounted, NodeReset, ServerOnSQLite, FilesDeleted},
			find:   findLostDataDirs, params: []string{"dir", "state"},
			title:      "Data dir is gone",
			finding:    "{subject}: the data dir {dir} is {state}. This member's copy of the data is lost, unless it is on a volume that is not mounted.",
			repair:     "Run `salvor recover`. If there is a quorum, it replaces the member by removing it, adding it as a learner and promoting it. Otherwise it rebuilds the cluster from the best surviving disk.",
			wrong:      "Starting the member on an empty directory with its old identity; adding the new member before the old one is removed.",
			references: []string{"etcd-io/etcd#13509", "kubernetes/kubeadm#1300"},
		},
		{
			code: AllMembersLost, severity: Critical, needs: []Need{NeedDisk},
			causes: []Code{DataDirLost, DataDirUnmounted},
			find:   findAllLost, params: []string{"count"},
			title:   "All members have lost their data",
			finding: "{count:|All }{count} {member has|members have} lost {its data dir|their data dirs}. Only a backup has the data.",
			repair:  "`salvor recover` restores the newest intact backup on all members, with a new cluster token and a revision bump. It asks you to accept the loss first.",
			wrong:   "`kubeadm init` to get the cluster back: it creates new CAs and keys, which do not match the old data.",
		},
		{
			code: DataDirForeign, severity: Critical, needs: []Need{NeedDisk},
			causes: []Code{DataDirUnmounted},
			find:   findForeignDataDirs, params: []string{"dir"},
			title:   "Data dir holds no etcd data",
			finding: "{subject}: {dir} holds files, but no etcd data. The path may be wrong, or a volume may not be mounted.",
			repair:  "Check dataDir in salvor.yaml, --data-dir of the process, and that the volume is mounted.",
			wrong:   "Emptying the directory.",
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
		case m.State == cluster.StateLost && m.JoinedWithoutData():
			out = append(out, occurrenceOf(m.Config.Name, []any{d.Value.Path, cluster.DirEmpty},
				i18n.Textf("%s has an unused WAL and db, which a start on an empty data dir leaves behind", d.Value.Path)))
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
		d := m.Facts.Disk.Value
		if m.HasOnlyBlankDB() || m.JoinedWithoutData() {
			d.State = cluster.DirEmpty
		}
		s.evidence = append(s.evidence, i18n.Textf("%s: %s is %s", m.Config.Name, d.Path, d.State))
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
