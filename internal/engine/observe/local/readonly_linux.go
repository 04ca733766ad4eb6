package local

import (
	"errors"
	"os"
	"syscall"
)

// stRdonly is ST_RDONLY of statfs(2).
const stRdonly = 1

func readOnly(st syscall.Statfs_t) bool { return st.Flags&stRdonly != 0 }

// refusesSync reports whether a directory's file system rejects writes although it is mounted
// read-write. ext4 does that after an error since Linux 6.12, and a layer above it can hide the state
// (fs/ext4/fsync.c). The probe writes no data of its own. It only flushes what others have written,
// which would happen a few seconds later anyway.
func refusesSync(dir string) bool {
	f, err := os.Open(dir)
	if err != nil {
		return false
	}
	defer f.Close()
	return errors.Is(f.Sync(), syscall.EROFS)
}
