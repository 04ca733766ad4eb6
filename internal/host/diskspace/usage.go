package diskspace

import (
	"cmp"
	"context"
	"os"
	"path/filepath"
	"slices"

	"golang.org/x/sys/unix"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

const (
	// maxUsageDirs is how many directories Usage names.
	maxUsageDirs = 3
	// manyFiles is more files than a program keeps in one directory on purpose, if all are empty.
	manyFiles = 1000
	// sampledFiles is how many of a directory's files are checked for content.
	sampledFiles = 64
)

// Usage finds the directories that hold most of a file system's bytes, or of its inodes. It leaves out
// those in skip. When ctx ends, it returns what it has counted so far.
func Usage(ctx context.Context, mountPoint string, inodes bool, skip []string) cluster.DiskUsage {
	u := cluster.DiskUsage{MountPoint: mountPoint, Inodes: inodes}
	var st unix.Stat_t
	if unix.Stat(mountPoint, &st) != nil {
		return u
	}
	root := counter{root: st, inodes: inodes, skip: skip}.count(ctx, mountPoint)
	for range maxUsageDirs {
		if d := root.takeLargest(); d.Size > 0 {
			u.Dirs = append(u.Dirs, d)
		}
	}
	slices.SortStableFunc(u.Dirs, func(a, b cluster.DirUsage) int { return cmp.Compare(b.Size, a.Size) })
	return u
}

// tree is a directory with its largest subdirectories.
type tree struct {
	cluster.DirUsage
	// own is the size of the files directly in it.
	own  uint64
	subs []*tree
}

// takeLargest removes and returns the deepest directory that still has much of the tree's size.
func (t *tree) takeLargest() cluster.DirUsage {
	if len(t.subs) > 0 {
		largest := slices.MaxFunc(t.subs, bySize)
		if largest.Size > t.own && largest.Size >= t.Size/4 {
			taken := largest.takeLargest()
			t.Size -= taken.Size
			return taken
		}
	}
	taken := t.DirUsage
	taken.EmptyFiles = taken.EmptyFiles && t.own > t.Size/2
	t.Size, t.own, t.subs = 0, 0, nil
	return taken
}

func bySize(a, b *tree) int { return cmp.Compare(a.Size, b.Size) }

type counter struct {
	root   unix.Stat_t
	inodes bool
	skip   []string
}

func (c counter) count(ctx context.Context, dir string) *tree {
	t := &tree{DirUsage: cluster.DirUsage{Path: dir}}
	subdirs := c.countFiles(ctx, t)
	t.Size = t.own
	// What grows is mostly below these, and time may run out.
	late := func(name string) bool { return !slices.Contains([]string{"var", "tmp", "log", "lib", "kubelet"}, name) }
	early := slices.DeleteFunc(slices.Clone(subdirs), late)
	for _, name := range append(early, slices.DeleteFunc(subdirs, func(name string) bool { return !late(name) })...) {
		var st unix.Stat_t
		path := filepath.Join(dir, name)
		if ctx.Err() != nil || slices.Contains(c.skip, path) || unix.Lstat(path, &st) != nil || st.Dev != c.root.Dev {
			continue
		}
		sub := c.count(ctx, path)
		t.Size, t.subs = t.Size+sub.Size, append(t.subs, sub)
		slices.SortFunc(t.subs, func(a, b *tree) int { return bySize(b, a) })
		t.subs = t.subs[:min(len(t.subs), maxUsageDirs)]
	}
	return t
}

// countFiles measures the entries of one directory, and returns the names of its subdirectories.
func (c counter) countFiles(ctx context.Context, t *tree) (subdirs []string) {
	f, err := os.Open(t.Path)
	if err != nil {
		return nil
	}
	defer f.Close()
	files, allEmpty := 0, true
	for ctx.Err() == nil {
		entries, err := f.ReadDir(4096)
		for _, e := range entries {
			if c.inodes {
				t.own++
			}
			if e.IsDir() {
				subdirs = append(subdirs, e.Name())
				continue
			}
			if files++; c.inodes && files > sampledFiles {
				continue
			}
			var st unix.Stat_t
			_ = unix.Lstat(filepath.Join(t.Path, e.Name()), &st) // a file that is gone takes no space
			allEmpty = allEmpty && st.Size == 0
			if !c.inodes {
				t.own += uint64(st.Blocks) * 512
			}
		}
		if err != nil {
			break
		}
	}
	t.EmptyFiles = allEmpty && files >= manyFiles
	return subdirs
}
