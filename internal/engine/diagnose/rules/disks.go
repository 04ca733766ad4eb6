package rules

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// Finding codes for disks and file systems.
const (
	DiskIOError  Code = "disk-io-error"
	DiskReadOnly Code = "disk-read-only"
	DiskFull     Code = "disk-full"
	NodeDiskFull Code = "node-disk-full"
	DiskFilling  Code = "disk-filling"
)

// diskRules detects failing disks and full file systems.
func diskRules() []rule {
	return []rule{
		{
			code: DiskIOError, severity: Critical, needs: []Need{NeedKernel},
			find: findInKernelLog(cluster.CauseIOError), params: []string{"component", "line"},
			rate: rateByLogAge, transient: true,
			title: text{"Disk reports I/O errors", "磁盘 I/O 错误"},
			finding: text{
				"{subject}: the kernel reports disk errors: {line}. The data on that disk is at risk: copy it before anything else.",
				"{subject}：内核报告磁盘错误：{line}。盘上的数据随时可能丢失：先拷贝出来，再做其他事。",
			},
			repair: text{
				"Copy the data dir to another disk (ddrescue, cp) while it can still be read. Then replace the disk and the member.",
				"趁还能读，把数据目录拷贝到另一块盘（ddrescue、cp），然后更换磁盘并替换成员。",
			},
			wrong: text{
				"Running fsck or remounting before there is a copy: a file system repair may throw away exactly the blocks that etcd needs.",
				"没有副本就 fsck 或重新挂载：修复文件系统时，可能正好丢掉 etcd 需要的块。",
			},
			messages:   []string{"I/O error, dev …", "input/output error", "structure needs cleaning", "EXT4-fs error"},
			references: []string{"etcd-io/etcd#10823"},
		},
		{
			code: DiskReadOnly, severity: Critical, needs: []Need{NeedSpace},
			causes: []Code{DiskIOError},
			find:   findReadOnlyDisks, params: []string{"path"},
			title: text{"File system is read-only", "文件系统变为只读"},
			finding: text{
				"{subject}: the file system of {path} is read-only, so etcd cannot start. Look for I/O errors in the kernel log, and copy the disk before you remount or fsck it. A restore would not help.",
				"{subject}：{path} 所在的文件系统为只读，etcd 无法启动。先查内核日志中有无 I/O 错误，拷贝出数据后再重新挂载或 fsck。恢复快照解决不了问题。",
			},
			repair: text{
				"Check the kernel log for the cause. If there are I/O errors, copy the disk first. Then remount it read-write, or replace the disk and the member.",
				"内核日志会说明原因。如有 I/O 错误，先拷贝数据；然后重新挂载为可写，或更换磁盘并替换成员。",
			},
			wrong: text{
				"Restoring a snapshot onto it, or running fsck without a copy. The data is there; it just cannot be written to.",
				"往上面恢复快照，或没有副本就 fsck。数据还在，只是不能写。",
			},
			messages: []string{"read-only file system", "cannot write to member directory"},
		},
		{
			code: DiskFull, severity: Critical, needs: []Need{NeedSpace},
			find: findFullDisks, params: []string{"path", "bytes", "inodes"},
			title: text{"Disk of a member is full", "成员磁盘已满"},
			finding: text{
				"{subject}: the file system of {path} is full ({bytes} bytes, {inodes} inodes free), and etcd cannot write its WAL. Free space, but never delete anything below the data dir. A restore would not help.",
				"{subject}：{path} 所在的文件系统已满（剩余 {bytes} 字节、{inodes} 个 inode），etcd 没有空间写 WAL。请清理空间，但绝不要删除数据目录里的文件。恢复快照解决不了问题。",
			},
			repair: text{
				"Free space or inodes by removing old logs, images and unrelated files, but never files in the data dir. Then start the member. No data is lost.",
				"清理空间或 inode：旧日志、镜像、无关文件，绝不要动数据目录里的文件。然后启动成员：不会丢数据。",
			},
			wrong: text{
				"Restoring a snapshot: it throws away hours of acknowledged writes where an `rm` would do. Deleting WAL files to free space is worse: the WAL holds the data.",
				"恢复快照：本来 `rm` 几个文件就能解决，却丢掉数小时已确认的写入。删 WAL 腾空间更糟：WAL 就是数据。",
			},
			messages:   []string{"no space left on device", "failed to allocate space when creating new WAL file", "failed to commit tx"},
			references: []string{"Azure/acs-engine#382", "etcd-io/etcd#3591", "k0sproject/k0s#2553"},
		},
		{
			code: NodeDiskFull, severity: Critical, needs: []Need{NeedFileSystems},
			causes: []Code{DiskFull},
			find:   findNodeFull, params: []string{"path", "bytes", "inodes"},
			title: text{"System disk is full", "系统盘已满"},
			finding: text{
				"{subject}: the file system of {path} is full ({bytes} bytes, {inodes} inodes free). The kubelet and the container runtime cannot work, and static pods, etcd among them, do not start.",
				"{subject}：{path} 所在的文件系统已满（剩余 {bytes} 字节、{inodes} 个 inode）。kubelet 和容器运行时无法工作，包括 etcd 在内的静态 Pod 都无法启动。",
			},
			repair: text{
				"Remove old logs and unused images (`crictl rmi --prune`). The kubelet and the pods then recover by themselves.",
				"清理旧日志和无用镜像（`crictl rmi --prune`），kubelet 和 Pod 会自行恢复。",
			},
			wrong: text{
				"Deleting /var/lib/kubelet or /var/lib/etcd to free space.",
				"删除 /var/lib/kubelet 或 /var/lib/etcd 来腾空间。",
			},
			messages: []string{"no space left on device"},
		},
		{
			code: DiskFilling, severity: Warning, needs: []Need{NeedSpace},
			causes: []Code{DiskFull, NodeDiskFull},
			find:   findFillingDisks, params: []string{"path", "free", "total"},
			transient: true,
			title:     text{"Disk of a member is nearly full", "成员磁盘即将写满"},
			finding: text{
				"{subject}: only {free} of {total} bytes are free on the file system of {path}.",
				"{subject}：{path} 所在的文件系统共 {total} 字节，仅剩 {free} 字节。",
			},
			repair: text{
				"Free space now. Keep a placeholder file of a few hundred MB next to the data dir, to delete in an emergency.",
				"现在就清理。可在数据目录旁放一个几百 MB 的占位文件，紧急时删掉即可腾出空间。",
			},
			wrong: text{
				"Defragmenting to free space: it first writes a second copy of the db.",
				"靠 defrag 腾空间：defrag 会先写出第二份 db。",
			},
		},
	}
}

// spaceNeeded is what etcd needs to start: one preallocated WAL segment.
const spaceNeeded = 64 << 20

// inodesNeeded is the number of files that etcd must be able to create.
const inodesNeeded = 16

func isTooFullToStart(s cluster.Space) bool {
	return s.FreeBytes < spaceNeeded || s.TotalInodes > 0 && s.FreeInodes < inodesNeeded
}

// minFreeBytes is the free space below which a file system counts as exhausted.
const minFreeBytes = 10 << 20

// isExhausted reports whether nothing more can be written. A serving etcd then continues only until
// its preallocated WAL segment is full.
func isExhausted(s cluster.Space) bool {
	return s.FreeBytes < minFreeBytes || s.TotalInodes > 0 && s.FreeInodes < inodesNeeded
}

// isTooFullFor reports whether a file system is too full for a member to keep serving, or to start.
func isTooFullFor(m view.Member, s cluster.Space) bool {
	if m.State == cluster.StateServing {
		return isExhausted(s)
	}
	return isTooFullToStart(s)
}

// memberFileSystems returns the file systems of a member's data dir and WAL dir.
func memberFileSystems(m view.Member) []cluster.Space {
	var out []cluster.Space
	for _, s := range []cluster.Known[cluster.Space]{m.Facts.Space, m.Facts.WALSpace} {
		if s.OK {
			out = append(out, s.Value)
		}
	}
	return out
}

func findFullDisks(v view.Cluster) []occurrence {
	var out []occurrence
	for _, m := range v.Members {
		for _, s := range memberFileSystems(m) {
			if isTooFullFor(m, s) {
				out = append(out, occurrenceOf(m.Config.Name, []any{s.Path, s.FreeBytes, s.FreeInodes},
					i18n.Textf("%s: %d bytes and %d inodes free", s.Path, s.FreeBytes, s.FreeInodes)))
				break
			}
		}
	}
	return out
}

func findReadOnlyDisks(v view.Cluster) []occurrence {
	var out []occurrence
	for _, m := range v.Members {
		for _, s := range memberFileSystems(m) {
			if s.ReadOnly {
				out = append(out, occurrenceOf(m.Config.Name, []any{s.Path}, i18n.Textf("%s is not writable: it was mounted read-only, or became read-only after a disk error", s.Path)))
				break
			}
		}
	}
	return out
}

// DiskBlocksStart reports whether a full or read-only disk prevents a member from starting.
func DiskBlocksStart(m view.Member) bool {
	return slices.ContainsFunc(memberFileSystems(m), func(s cluster.Space) bool { return s.ReadOnly || isTooFullToStart(s) })
}

// findNodeFull finds full file systems that the kubelet, the container runtime or logs are on. They
// stop all pods, including etcd.
func findNodeFull(v view.Cluster) []occurrence {
	var out []occurrence
	for _, h := range v.Facts.Hosts {
		for _, f := range h.Node.FileSystems {
			s := f.Value
			if !f.OK || s.Role == "snapshots" || s.Role == "etcd-data" || s.Role == "etcd-wal" || s.Role == "kubernetes" {
				continue
			}
			if isExhausted(s.Space) {
				out = append(out, occurrenceOf(h.Name, []any{s.Path, s.FreeBytes, s.FreeInodes},
					i18n.Textf("%s (%s): %d bytes and %d inodes free", s.Path, s.Role, s.FreeBytes, s.FreeInodes)))
				break
			}
		}
	}
	return out
}

// findFillingDisks finds member file systems that are nearly full.
func findFillingDisks(v view.Cluster) []occurrence {
	var out []occurrence
	for _, m := range v.Members {
		for _, s := range memberFileSystems(m) {
			if !isTooFullFor(m, s) && s.FreeBytes < s.TotalBytes/20 && s.FreeBytes < 2<<30 {
				out = append(out, occurrenceOf(m.Config.Name, []any{s.Path, s.FreeBytes, s.TotalBytes},
					i18n.Textf("%s: %d of %d bytes free", s.Path, s.FreeBytes, s.TotalBytes)))
				break
			}
		}
	}
	return out
}
