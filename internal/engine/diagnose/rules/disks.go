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
			title:      "Disk reports I/O errors",
			finding:    "{subject}: the kernel reports disk errors: {line}. The data on that disk is at risk: copy it before anything else.",
			repair:     "Copy the data dir to another disk (ddrescue, cp) while it can still be read. Then replace the disk and the member.",
			wrong:      "Running fsck or remounting before there is a copy: a file system repair may throw away exactly the blocks that etcd needs.",
			messages:   []string{"I/O error, dev …", "input/output error", "structure needs cleaning", "EXT4-fs error"},
			references: []string{"etcd-io/etcd#10823"},
		},
		{
			code: DiskReadOnly, severity: Critical, needs: []Need{NeedSpace},
			causes: []Code{DiskIOError},
			find:   findReadOnlyDisks, params: []string{"path"},
			title:    "File system is read-only",
			finding:  "{subject}: the file system of {path} is read-only, so etcd cannot start. Look for I/O errors in the kernel log, and copy the disk before you remount or fsck it. A restore would not help.",
			repair:   "Check the kernel log for the cause. If there are I/O errors, copy the disk first. Then remount it read-write, or replace the disk and the member.",
			wrong:    "Restoring a snapshot onto it, or running fsck without a copy. The data is there; it just cannot be written to.",
			messages: []string{"read-only file system", "cannot write to member directory"},
		},
		{
			code: DiskFull, severity: Critical, needs: []Need{NeedSpace},
			find: findFullDisks, params: []string{"path", "bytes", "inodes"},
			title:      "Disk of a member is full",
			finding:    "{subject}: the file system of {path} is full ({bytes} {byte|bytes}, {inodes} {inode|inodes} free), and etcd cannot write its WAL. Free space, but never delete anything below the data dir. A restore would not help.",
			repair:     "Free space or inodes by removing old logs, images and unrelated files, but never files in the data dir. Then start the member. No data is lost.",
			wrong:      "Restoring a snapshot: it throws away hours of acknowledged writes where an `rm` would do. Deleting WAL files to free space is worse: the WAL holds the data.",
			messages:   []string{"no space left on device", "failed to allocate space when creating new WAL file", "failed to commit tx"},
			references: []string{"Azure/acs-engine#382", "etcd-io/etcd#3591", "k0sproject/k0s#2553"},
		},
		{
			code: NodeDiskFull, severity: Critical, needs: []Need{NeedFileSystems},
			causes: []Code{DiskFull},
			find:   findNodeFull, params: []string{"path", "bytes", "inodes"},
			title:    "System disk is full",
			finding:  "{subject}: the file system of {path} is full ({bytes} {byte|bytes}, {inodes} {inode|inodes} free). The kubelet and the container runtime cannot work, and static pods, etcd among them, do not start.",
			repair:   "Remove old logs and unused images (`crictl rmi --prune`). The kubelet and the pods then recover by themselves.",
			wrong:    "Deleting /var/lib/kubelet or /var/lib/etcd to free space.",
			messages: []string{"no space left on device"},
		},
		{
			code: DiskFilling, severity: Warning, needs: []Need{NeedSpace},
			causes: []Code{DiskFull, NodeDiskFull},
			find:   findFillingDisks, params: []string{"path", "free", "total"},
			transient: true,
			title:     "Disk of a member is nearly full",
			finding:   "{subject}: only {free} of {total} {byte is|bytes are} free on the file system of {path}.",
			repair:    "Free space now. Keep a placeholder file of a few hundred MB next to the data dir, to delete in an emergency.",
			wrong:     "Defragmenting to free space: it first writes a second copy of the db.",
		},
	}
}

// isTooFullFor reports whether a file system is too full for a member to keep serving, or to start.
func isTooFullFor(m view.Member, s cluster.Space) bool {
	if m.State == cluster.StateServing {
		return s.Exhausted()
	}
	return s.TooFullToStart()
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
					i18n.Textf("%s: %d {byte|bytes} and %d {inode|inodes} free", s.Path, s.FreeBytes, s.FreeInodes)))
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
	return slices.ContainsFunc(memberFileSystems(m), func(s cluster.Space) bool { return s.ReadOnly || s.TooFullToStart() })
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
			if s.Exhausted() {
				out = append(out, occurrenceOf(h.Name, []any{s.Path, s.FreeBytes, s.FreeInodes},
					i18n.Textf("%s (%s): %d {byte|bytes} and %d {inode|inodes} free", s.Path, s.Role, s.FreeBytes, s.FreeInodes)))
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
					i18n.Textf("%s: %d of %d {byte|bytes} free", s.Path, s.FreeBytes, s.TotalBytes)))
				break
			}
		}
	}
	return out
}
