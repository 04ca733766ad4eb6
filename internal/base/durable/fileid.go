package durable

import (
	"golang.org/x/sys/unix"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// FileID identifies one version of a file. It changes when the file is written, renamed or has its
// permissions changed. Times are Unix nanoseconds. A write within the same kernel clock tick as the
// previous one does not change it; see Settled.
type FileID struct {
	Device   uint64 `json:"device"`
	Inode    uint64 `json:"inode"`
	Size     int64  `json:"size"`
	Modified int64  `json:"modified"`
	Changed  int64  `json:"changed"`
}

// Identify returns the FileID of the file at path. It does not follow a symlink.
func Identify(path string) (FileID, error) {
	var st unix.Stat_t
	if err := unix.Lstat(path, &st); err != nil {
		return FileID{}, i18n.Errorf("stat %s: %w", path, err)
	}
	return FileID{Device: uint64(st.Dev), Inode: st.Ino, Size: st.Size, Modified: st.Mtim.Nano(), Changed: st.Ctim.Nano()}, nil
}

// tick is an upper bound on the granularity of file timestamps, in nanoseconds.
const tick = 20_000_000

// Settled reports whether a write after now (Unix nanoseconds) is certain to change the FileID. That
// includes a file whose timestamp is in the future, because the clock was set back.
func (id FileID) Settled(now int64) bool { return now < id.Changed || now-id.Changed > tick }
