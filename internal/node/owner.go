package node

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
)

// unusedByOthers reports whether another user's etcd, whose open files are hidden from
// uid, can be ruled out as the process of dataDir. That is so if the directory belongs
// to uid and its db is not locked, as it is while etcd runs. Without this, any etcd on
// a developer's machine would make every stopped member's state unknown.
func unusedByOthers(dataDir string, uid int) bool {
	if uid == 0 || !ownedBy(dataDir, uid) {
		return false
	}
	db, err := os.Open(filepath.Join(dataDir, "member", "snap", "db"))
	if err != nil {
		return errors.Is(err, fs.ErrNotExist)
	}
	defer db.Close() // releases the lock
	return syscall.Flock(int(db.Fd()), syscall.LOCK_SH|syscall.LOCK_NB) == nil
}

// ownedBy reports whether uid owns path or, if that is missing, its closest existing parent.
func ownedBy(path string, uid int) bool {
	info, err := os.Stat(path)
	if parent := filepath.Dir(path); errors.Is(err, fs.ErrNotExist) && parent != path {
		return ownedBy(parent, uid)
	}
	if err != nil {
		return false
	}
	stat, ok := info.Sys().(*syscall.Stat_t)
	return ok && int(stat.Uid) == uid
}
