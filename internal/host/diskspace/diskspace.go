// Package diskspace decides how much of a file system Salvor may use. What it must leave free is the
// reserve, which keeps etcd writing and the kubelet from evicting pods. The reserve is worked out
// from the host itself, so the rule also holds in a process that has no salvor.yaml.
package diskspace

import (
	"context"
	"errors"
	"io/fs"
	"path/filepath"
	"sync"
	"syscall"
	"time"

	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

const (
	// walSegment is the size of the files that etcd preallocates. It exits if one does not fit.
	walSegment = 64 << 20
	// WALBytes is the size of a new WAL: one segment, and the next one.
	WALBytes = 2 * walSegment
	// walGrowth is the space that is kept for the growth of a WAL.
	walGrowth = 8 * walSegment
	// maxEvictionMargin limits the distance that is kept from an eviction threshold.
	maxEvictionMargin = 2 << 30
	// refreshAfter is how long a Guard relies on a reserve. Free space is never cached.
	refreshAfter = 30 * time.Second
)

// Space describes a file system, in bytes.
type Space struct {
	Size int64 `json:"size"`
	// Free is the space that is available to unprivileged users.
	Free    int64 `json:"free"`
	Reserve int64 `json:"reserve"`
	// ForEtcd is what the reserve would be without a kubelet.
	ForEtcd int64 `json:"forEtcd"`
	// Device identifies a file system of this host. It is zero for one of another host.
	Device uint64 `json:"-"`
}

// Room returns how much Salvor may still write. It is negative if part of the reserve is in use.
func (s Space) Room() int64 { return s.Free - s.Reserve }

// Measurer is storage that may know the space on its file system. If not, Space returns an error.
type Measurer interface {
	Space(ctx context.Context) (Space, error)
}

// Guard applies the rule for a caller that writes often. Its zero value is ready for concurrent use.
type Guard struct {
	mu        sync.Mutex
	last      Space
	refreshed time.Time
}

// Of describes the file system of dir, or of its nearest existing ancestor.
func Of(dir string) (Space, error) { return new(Guard).Of(dir) }

// Check returns an error that matches syscall.ENOSPC unless need bytes fit in dir beside the reserve.
func Check(dir string, need int64) error { return new(Guard).Check(dir, need) }

// CheckForRecovery is Check for a file that ends an outage. That is what the reserve is for, so it
// keeps only what a member needs to go on writing.
func CheckForRecovery(dir string, need int64) error {
	return durable.CheckFreeSpace(dir, need+WALBytes)
}

// Of is like the function Of.
func (g *Guard) Of(dir string) (Space, error) {
	s, err := measure(dir)
	if err != nil {
		return s, i18n.Errorf("check free space in %s: %w", dir, err)
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	remounted := s.Device != g.last.Device || s.Size != g.last.Size
	if remounted || time.Since(g.refreshed) > refreshAfter {
		etcd := etcdOn(s.Device)
		s.Reserve, s.ForEtcd = reserve(s.Size, etcd, evictionThreshold("/", s)), reserve(s.Size, etcd, 0)
		g.last, g.refreshed = s, time.Now()
	}
	s.Reserve, s.ForEtcd = g.last.Reserve, g.last.ForEtcd
	return s, nil
}

// Check is like the function Check.
func (g *Guard) Check(dir string, need int64) error {
	s, err := g.Of(dir)
	if err != nil || s.Fits(need) {
		return err
	}
	return &shortError{dir, s, need}
}

// Fits reports whether need bytes can be written. Some FUSE file systems report no size, and are
// not limited.
func (s Space) Fits(need int64) bool { return s.Size == 0 || need <= s.Room() }

// reserve returns the space to leave free on a file system of the given size.
func reserve(size int64, etcd etcdUse, evictBelow int64) int64 {
	keep := min(walGrowth, size/10) // a member that is stopped may not have been found
	if etcd.found {
		// A defragmentation, or a snapshot from the leader, writes a second db.
		keep = min(walGrowth, size/3) + etcd.dbBytes
	}
	if evictBelow > 0 {
		keep = max(keep, evictBelow+min(maxEvictionMargin, size/50))
	}
	return keep
}

func measure(dir string) (Space, error) {
	var s syscall.Statfs_t
	err := syscall.Statfs(dir, &s)
	if errors.Is(err, fs.ErrNotExist) && dir != filepath.Dir(dir) {
		return measure(filepath.Dir(dir))
	}
	device, _ := stat(dir)
	return Space{Size: int64(s.Blocks) * int64(s.Bsize), Free: int64(s.Bavail) * int64(s.Bsize), Device: device}, err
}

// stat returns the device and the size of a file, or zeros if it cannot be read.
func stat(path string) (device uint64, size int64) {
	var s syscall.Stat_t
	if syscall.Stat(path, &s) != nil {
		return 0, 0
	}
	return uint64(s.Dev), s.Size
}

type shortError struct {
	dir   string
	space Space
	need  int64
}

func (e *shortError) Text() i18n.Text {
	return i18n.Textf("%s has %s free, but %s are needed in addition to the %s reserved for etcd and the kubelet",
		e.dir, i18n.Size(e.space.Free), i18n.Size(e.need), i18n.Size(e.space.Reserve))
}

func (e *shortError) Error() string        { return e.Text().String() }
func (e *shortError) Is(target error) bool { return target == syscall.ENOSPC }
