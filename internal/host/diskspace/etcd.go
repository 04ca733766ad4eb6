package diskspace

import (
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/salvor-project/salvor/internal/host/k3s"
	"github.com/salvor-project/salvor/internal/host/proc"
)

const dbSuffix = "/member/snap/db"

// etcdUse is what etcd keeps on a file system.
type etcdUse struct {
	found   bool  // a db or a WAL
	dbBytes int64 // the size of the largest db
}

// etcdOn finds the files of the running members on a device. The usual data dirs count too, because
// their member may be stopped, or invisible from a pod.
func etcdOn(device uint64) (use etcdUse) {
	add := func(path string, isDB bool) {
		on, size := stat(path)
		if on != device {
			return
		}
		use.found = true
		if isDB {
			use.dbBytes = max(use.dbBytes, size)
		}
	}
	add("/var/lib/etcd"+dbSuffix, true)
	add(k3s.DefaultDataDir+"/server/db/etcd"+dbSuffix, true)
	for _, pid := range lockHolders() {
		p := proc.At("/proc", pid)
		files, _ := p.OpenFiles() // it may have exited, or belong to another user
		for fd, path := range files {
			if isDB := strings.HasSuffix(path, dbSuffix); isDB || strings.HasSuffix(path, ".wal") {
				add(p.Path("fd/"+fd), isDB) // path is valid only in the process's mount namespace
			}
		}
	}
	return use
}

// lockHolders returns the other processes that hold an exclusive flock, as etcd does on its db,
// whatever program it is built into. See proc_locks(5).
func lockHolders() (pids []int) {
	locks, _ := os.ReadFile("/proc/locks") // without it, only the usual data dirs are found
	for line := range strings.Lines(string(locks)) {
		fields := strings.Fields(line)
		if len(fields) < 5 || fields[1] != "FLOCK" || fields[3] != "WRITE" {
			continue
		}
		if pid, err := strconv.Atoi(fields[4]); err == nil && pid != os.Getpid() {
			pids = append(pids, pid)
		}
	}
	slices.Sort(pids)
	return slices.Compact(pids)
}
