package node

import (
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/host/etcdflags"
	"github.com/salvor-project/salvor/internal/host/proc"
)

// BlockingLocks returns the visible locks on a member's db and WAL that keep its etcd from starting:
// those of other programs, and those of an etcd for which a second one is waiting. It ignores the
// short locks of Salvor itself.
func BlockingLocks(m cluster.Member) []cluster.FileLock {
	table, _ := proc.List(proc.Root) // Find reports the error
	self, _ := os.Executable()
	member := newMatcher(m)
	var ofOthers, ofServers []cluster.FileLock
	serverWaits := false
	for _, p := range table {
		opened, locked := member.filesOf(p)
		if opened == 0 || member.hasOwnDB(p) {
			continue
		}
		hasDBAndWAL := len(locked) > 1
		isServer := hasDBAndWAL || member.matchesArguments(p) || isSupervised(p, m) ||
			etcdflags.Recognize(p.Command, p.Link("exe")) != etcdflags.NotEtcd
		if len(locked) == 0 {
			serverWaits = serverWaits || isServer
			continue
		}
		lock := cluster.FileLock{File: slices.Min(locked), PID: p.PID, Program: p.Name()}
		isSalvor := p.Link("exe") == self || strings.HasPrefix(p.Name(), "salvor")
		if isServer {
			ofServers = append(ofServers, lock)
		} else if !isSalvor {
			ofOthers = append(ofOthers, lock)
		}
	}
	if serverWaits {
		return append(ofOthers, ofServers...)
	}
	return ofOthers
}

// filesOf counts the member's db and WAL files that a process writes or has locked, and lists the locked
// ones. It leaves out deleted files, and those that are only read, as by an agent that ships the WAL.
func (m matcher) filesOf(p proc.Process) (opened int, locked []string) {
	files, _ := p.OpenFiles()
	for fd, path := range files {
		lockedByEtcd := filepath.Base(path) == "db" || filepath.Ext(path) == ".wal"
		if !lockedByEtcd || p.Link("fd/"+fd) == "" {
			continue
		}
		if m.ownsFile(path, p.Path("fd/"+fd)) || filepath.Dir(path) == m.member.WAL() {
			locks := p.Locks(fd)
			if locks {
				locked = append(locked, path)
			}
			if locks || p.Writes(fd) {
				opened++
			}
		}
	}
	return opened, locked
}
