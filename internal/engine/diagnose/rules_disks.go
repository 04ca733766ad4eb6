package diagnose

import (
	"fmt"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// The codes of disks and file systems.
const (
	DiskIOError  Code = "disk-io-error"
	DiskReadOnly Code = "disk-read-only"
	DiskFull     Code = "disk-full"
	NodeDiskFull Code = "node-disk-full"
	DiskFilling  Code = "disk-filling"
)

// diskRules are disks that fail, and file systems without room.
func diskRules() []rule {
	return []rule{
		{
			code: DiskIOError, severity: Critical, needs: []Need{NeedKernel},
			find: findKernel(cluster.SaidIOError), gives: []string{"component", "line"},
			rate: rateSign, passing: true,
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
			find:   findReadOnly, gives: []string{"path"},
			title: text{"File system is read-only", "文件系统变为只读"},
			finding: text{
				"{subject}: the file system of {path} is read-only, so etcd cannot start. Look for I/O errors in the kernel log, and copy the disk before you remount or fsck it. A restore would not help.",
				"{subject}：{path} 所在的文件系统为只读，etcd 无法启动。先查内核日志中有无 I/O 错误，拷贝出数据后再重新挂载或 fsck。恢复快照解决不了问题。",
			},
			repair: text{
				"The kernel log says why. If there are I/O errors, copy the disk first. Then remount it for writing, or replace the disk and the member.",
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
			find: findFull, gives: []string{"path", "bytes", "inodes"},
			title: text{"Disk of a member is full", "成员磁盘已满"},
			finding: text{
				"{subject}: the file system of {path} is full ({bytes} bytes, {inodes} inodes free), and etcd has no room for its log. Free space, but never delete anything below the data dir. A restore would not help.",
				"{subject}：{path} 所在的文件系统已满（剩余 {bytes} 字节、{inodes} 个 inode），etcd 没有空间写 WAL。请清理空间，但绝不要删除数据目录里的文件。恢复快照解决不了问题。",
			},
			repair: text{
				"Free space or inodes: old logs, images, files that do not belong there, never files below the data dir. Then start the member: nothing is lost.",
				"清理空间或 inode：旧日志、镜像、无关文件，绝不要动数据目录里的文件。然后启动成员：不会丢数据。",
			},
			wrong: text{
				"Restoring a snapshot: it throws away hours of acknowledged writes where an `rm` would do. Deleting WAL files to make room is worse: the log is the data.",
				"恢复快照：本来 `rm` 几个文件就能解决，却丢掉数小时已确认的写入。删 WAL 腾空间更糟：WAL 就是数据。",
			},
			messages:   []string{"no space left on device", "failed to allocate space when creating new WAL file", "failed to commit tx"},
			references: []string{"Azure/acs-engine#382", "etcd-io/etcd#3591", "k0sproject/k0s#2553"},
		},
		{
			code: NodeDiskFull, severity: Critical, needs: []Need{NeedFileSystems},
			causes: []Code{DiskFull},
			find:   findNodeFull, gives: []string{"path", "bytes", "inodes"},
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
				"Deleting /var/lib/kubelet or /var/lib/etcd to make room.",
				"删除 /var/lib/kubelet 或 /var/lib/etcd 来腾空间。",
			},
			messages: []string{"no space left on device"},
		},
		{
			code: DiskFilling, severity: Warning, needs: []Need{NeedSpace},
			causes: []Code{DiskFull, NodeDiskFull},
			find:   findFilling, gives: []string{"path", "free", "total"},
			passing: true,
			title:   text{"Disk of a member is nearly full", "成员磁盘即将写满"},
			finding: text{
				"{subject}: only {free} of {total} bytes are free on the file system of {path}.",
				"{subject}：{path} 所在的文件系统共 {total} 字节，仅剩 {free} 字节。",
			},
			repair: text{
				"Make room now. Keep a file of some hundred MB beside the data dir that can be deleted in an emergency.",
				"现在就清理。可在数据目录旁放一个几百 MB 的占位文件，紧急时删掉即可腾出空间。",
			},
			wrong: text{
				"Defragmenting to gain room: it first writes a second copy of the db.",
				"靠 defrag 腾空间：defrag 会先写出第二份 db。",
			},
		},
	}
}

// spaceNeeded is what etcd needs to start: one preallocated WAL segment.
const spaceNeeded = 64 << 20

// inodesNeeded are the files that etcd has to be able to make.
const inodesNeeded = 16

func isFull(s cluster.Space) bool {
	return s.FreeBytes < spaceNeeded || s.TotalInodes > 0 && s.FreeInodes < inodesNeeded
}

// nothingLeft is below what free bytes are as good as none.
const nothingLeft = 10 << 20

// isExhausted tells that nothing can be written any more. An etcd that serves
// there lives off the segment of its log that it has allocated before.
func isExhausted(s cluster.Space) bool {
	return s.FreeBytes < nothingLeft || s.TotalInodes > 0 && s.FreeInodes < inodesNeeded
}

// fullFor tells that a file system has no room for what its member needs next.
func fullFor(m memberView, s cluster.Space) bool {
	if m.state == StateServing {
		return isExhausted(s)
	}
	return isFull(s)
}

// spaces are the file systems of a member's data and log.
func spaces(m memberView) []cluster.Space {
	var out []cluster.Space
	for _, s := range []cluster.Known[cluster.Space]{m.facts.Space, m.facts.WALSpace} {
		if s.OK {
			out = append(out, s.Value)
		}
	}
	return out
}

func findFull(v view) []sighting {
	var out []sighting
	for _, m := range v.members {
		for _, s := range spaces(m) {
			if fullFor(m, s) {
				out = append(out, sighting{m.cfg.Name, []any{s.Path, s.FreeBytes, s.FreeInodes},
					[]string{fmt.Sprintf("%s: %d bytes and %d inodes free", s.Path, s.FreeBytes, s.FreeInodes)}})
				break
			}
		}
	}
	return out
}

func findReadOnly(v view) []sighting {
	var out []sighting
	for _, m := range v.members {
		for _, s := range spaces(m) {
			if s.ReadOnly {
				out = append(out, sighting{m.cfg.Name, []any{s.Path}, []string{s.Path + " takes no writes: it is mounted read-only, or is since an error of its disk"}})
				break
			}
		}
	}
	return out
}

// blocked tells that a full or read-only disk keeps a member from starting.
func blocked(m memberView) bool {
	for _, s := range spaces(m) {
		if s.ReadOnly || isFull(s) {
			return true
		}
	}
	return false
}

// findNodeFull finds full file systems under the kubelet, the container
// runtime and the logs: they stop pods, and etcd with them.
func findNodeFull(v view) []sighting {
	var out []sighting
	for _, h := range v.facts.Hosts {
		for _, f := range h.Node.FileSystems {
			s := f.Value
			if !f.OK || s.Role == "snapshots" || s.Role == "etcd-data" || s.Role == "etcd-wal" || s.Role == "kubernetes" {
				continue
			}
			if isExhausted(s.Space) {
				out = append(out, sighting{h.Name, []any{s.Path, s.FreeBytes, s.FreeInodes},
					[]string{fmt.Sprintf("%s (%s): %d bytes and %d inodes free", s.Path, s.Role, s.FreeBytes, s.FreeInodes)}})
				break
			}
		}
	}
	return out
}

// findFilling finds file systems of members that will be full soon.
func findFilling(v view) []sighting {
	var out []sighting
	for _, m := range v.members {
		for _, s := range spaces(m) {
			if !fullFor(m, s) && s.FreeBytes < s.TotalBytes/20 && s.FreeBytes < 2<<30 {
				out = append(out, sighting{m.cfg.Name, []any{s.Path, s.FreeBytes, s.TotalBytes},
					[]string{fmt.Sprintf("%s: %d of %d bytes free", s.Path, s.FreeBytes, s.TotalBytes)}})
				break
			}
		}
	}
	return out
}
