package raftlog

import "sync"

// maxUnmerged limits the memory that holds unmerged segments.
const maxUnmerged = 16 << 20

// unmerged holds the segments that this process has shipped to a bucket, so that merging them needs
// no download.
type unmerged struct {
	mu       sync.Mutex
	segments map[location][]byte
	bytes    int
}

func (u *unmerged) add(at location, b []byte) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.segments == nil || u.bytes+len(b) > maxUnmerged { // another agent may have merged them long ago
		u.segments, u.bytes = map[location][]byte{}, 0
	}
	u.segments[at] = b
	u.bytes += len(b)
}

// take removes a segment and returns it, or nil.
func (u *unmerged) take(at location) []byte {
	u.mu.Lock()
	defer u.mu.Unlock()
	b := u.segments[at]
	delete(u.segments, at)
	u.bytes -= len(b)
	return b
}
