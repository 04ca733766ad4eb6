package snapshots

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/observe/probe"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
)

// The limits on the search for snapshots: the depth below a location, the number of directories, and
// the number of files that are kept, newest first.
const (
	maxSearchDepth = 10
	maxSearchDirs  = 5000
	maxSearchFiles = 10_000
)

// maxDanglingLinks limits how many dangling links are reported. An unmounted volume can leave one for
// every hourly snapshot.
const maxDanglingLinks = 20

// fileProbeTimeout is how long one directory or file may take before it is abandoned, so that one that
// hangs does not hide the others.
const fileProbeTimeout = 2 * time.Second

// maxHung is how many files may exceed fileProbeTimeout before the rest are skipped.
const maxHung = 2

// snapshotFile is a file that may be a snapshot.
type snapshotFile struct {
	path     string
	modified time.Time
	size     int64
	// pieces are the files of a split snapshot, starting with this one.
	pieces []string
	// id detects two names for the same file. It is zero if it is unknown.
	id fileID
	// configured is set if salvor.yaml lists the file or its directory. Such a file is reported even if it
	// is not a snapshot. stray is set if it was found outside the configured locations.
	configured, stray bool
}

type fileID struct{ device, inode uint64 }

func idOf(info fs.FileInfo) fileID {
	if st, ok := info.Sys().(*syscall.Stat_t); ok {
		return fileID{uint64(st.Dev), st.Ino}
	}
	return fileID{}
}

// snapshotSearch is one search of the snapshot locations. Its partial results can be read at any time.
type snapshotSearch struct {
	mu     sync.Mutex
	files  []snapshotFile
	copies []dataDirCopy
	// unread maps the paths that could not be read to the reason.
	unread map[string]i18n.Text
	// links are the symbolic links that could not be followed.
	links []cluster.SnapshotFacts
	// seen holds the visited directories, because links can form cycles. memberDirs holds the members' data
	// dirs, which are visited only if salvor.yaml lists them.
	seen, memberDirs map[fileID]bool
	dirs             int
	// entries counts the directory entries read, and shows whether a listing is making progress.
	entries atomic.Int64
}

// dataDirCopy is a directory that looks like a data dir but does not belong to a member.
type dataDirCopy struct {
	path     string
	modified time.Time
	// bare is set if path is the "member" directory itself, under any name.
	stray, bare bool
	// leftover is set if a case has left it.
	leftover Leftover
}

func emptySearch() *snapshotSearch {
	return &snapshotSearch{seen: map[fileID]bool{}, memberDirs: map[fileID]bool{}, unread: map[string]i18n.Text{}}
}

// newSnapshotSearch starts a search that skips the members' own data.
func (h Host) newSnapshotSearch() *snapshotSearch {
	s := emptySearch()
	for _, c := range h.Config.Members {
		if c.Host != h.Name {
			continue
		}
		for _, dir := range []string{c.DataDir, filepath.Join(c.DataDir, "member"), c.WAL()} {
			if info, err := os.Stat(dir); err == nil {
				s.memberDirs[idOf(info)] = true
			}
		}
	}
	return s
}

// found returns the results so far, newest first.
func (s *snapshotSearch) found() (files []snapshotFile, copies []dataDirCopy, unread map[string]i18n.Text) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.keepNewest(maxSearchFiles)
	copies = slices.Clone(s.copies)
	slices.SortStableFunc(copies, func(a, b dataDirCopy) int { return b.modified.Compare(a.modified) })
	return slices.Clone(s.files), copies, maps.Clone(s.unread)
}

// keepNewest drops all but the newest limit files. s.mu must be held.
func (s *snapshotSearch) keepNewest(limit int) {
	slices.SortStableFunc(s.files, func(a, b snapshotFile) int {
		return cmp.Or(b.modified.Compare(a.modified), strings.Compare(b.path, a.path)) // for equal times, a later name is usually a newer file
	})
	s.files = s.files[:min(len(s.files), limit)]
}

func (s *snapshotSearch) add(f snapshotFile) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.files = append(s.files, f)
	if len(s.files) >= 2*maxSearchFiles {
		s.keepNewest(maxSearchFiles)
	}
}

func (s *snapshotSearch) recordUnread(path string, why i18n.Text) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.unread[path] = why
}

// noteLink records a dangling link that may have pointed to snapshots. It uses the link's own
// modification time, which distinguishes a stale link from one to the newest snapshot.
func (s *snapshotSearch) noteLink(f snapshotFile, cause error) {
	link, err := os.Lstat(f.path)
	if err != nil || link.Mode()&fs.ModeSymlink == 0 || !f.looksLikeSnapshot(cluster.SnapshotFacts{}) {
		return // removed in the meantime, or not something that would be taken for a snapshot
	}
	db := cluster.WithReason(cluster.ReasonDangling, probe.Inaccessible[cluster.DB](f.path, cause))
	facts := cluster.SnapshotFacts{Path: f.path, PathBytes: cluster.BytesIfInvalidUTF8(f.path), Modified: link.ModTime(), DB: db}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.links = append(s.links, facts)
}

// deadLinks returns the dangling links, newest first.
func (s *snapshotSearch) deadLinks() []cluster.SnapshotFacts {
	s.mu.Lock()
	defer s.mu.Unlock()
	slices.SortFunc(s.links, func(a, b cluster.SnapshotFacts) int {
		return cmp.Or(b.Modified.Compare(a.Modified), strings.Compare(a.Path, b.Path))
	})
	return slices.Clone(s.links[:min(len(s.links), maxDanglingLinks)])
}

// enter reports whether to visit a directory, and marks it as visited.
func (s *snapshotSearch) enter(info fs.FileInfo, configured bool) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	id := idOf(info)
	if s.seen[id] || s.memberDirs[id] && !configured || s.dirs >= maxSearchDirs {
		return false
	}
	s.seen[id] = true
	s.dirs++
	return true
}

type pendingDir struct {
	path     string
	modified time.Time
	depth    int
}

// search searches one location breadth first: its files, then its subdirectories, newest first. It
// follows symbolic links.
func (s *snapshotSearch) search(ctx context.Context, place string, stray bool) {
	info, err := os.Stat(place)
	if err != nil {
		return // the facts of the location report the error
	}
	if !info.IsDir() {
		s.add(snapshotFile{path: place, modified: info.ModTime(), size: info.Size(), id: idOf(info), configured: !stray, stray: stray})
		return
	}
	if isBareMemberDir(place) {
		s.addCopy(dataDirCopy{path: place, stray: stray, bare: true}, info)
		return
	}
	if !s.enter(info, true) {
		return
	}
	hung := 0 // after maxHung, the whole location counts as unreadable
	for queue := []pendingDir{{path: place}}; len(queue) > 0 && ctx.Err() == nil; {
		dir := queue[0]
		queue = queue[1:]
		var subdirs []pendingDir
		dirsAndLinks, ok := s.listWithTimeout(ctx, dir, stray)
		if !ok {
			s.recordUnread(dir.path, probe.NotFinishedText())
			hung++
		}
		for _, path := range dirsAndLinks {
			info, ok := withFileTimeout(ctx, func() fs.FileInfo {
				info, err := os.Stat(path) // follows links
				if err != nil {
					s.noteLink(snapshotFile{path: path, stray: stray}, err)
				}
				return info
			})
			switch {
			case !ok:
				s.recordUnread(path, probe.NotFinishedText())
				hung++
			case info == nil: // a dangling link
			case info.Mode().IsRegular():
				s.add(snapshotFile{path: path, modified: info.ModTime(), size: info.Size(), id: idOf(info), configured: dir.depth == 0 && !stray, stray: stray})
			case info.IsDir() && filepath.Base(path) == "member" && isMemberDir(path):
				s.addCopy(dataDirCopy{path: dir.path, stray: stray}, info)
			case info.IsDir() && isBareMemberDir(path):
				s.addCopy(dataDirCopy{path: path, stray: stray, bare: true}, info)
			case info.IsDir() && dir.depth < maxSearchDepth && s.enter(info, false):
				subdirs = append(subdirs, pendingDir{path, info.ModTime(), dir.depth + 1})
			}
			if hung > maxHung {
				s.recordUnread(place, probe.NotFinishedText())
				return
			}
		}
		slices.SortStableFunc(subdirs, func(a, b pendingDir) int { return b.modified.Compare(a.modified) })
		queue = append(queue, subdirs...)
	}
}

// listWithTimeout calls list, and gives up if it makes no progress for fileProbeTimeout.
func (s *snapshotSearch) listWithTimeout(ctx context.Context, in pendingDir, stray bool) (dirsAndLinks []string, ok bool) {
	answer := make(chan []string, 1)
	go func() { answer <- s.list(ctx, in, stray) }()
	for {
		before := s.entries.Load()
		select {
		case dirsAndLinks = <-answer:
			return dirsAndLinks, ctx.Err() == nil
		case <-ctx.Done():
			return nil, false
		case <-time.After(fileProbeTimeout):
			if s.entries.Load() == before {
				return nil, false
			}
		}
	}
}

// withFileTimeout runs a probe that could hang on a dead network mount. ok is false if it does not
// finish within fileProbeTimeout.
func withFileTimeout[T any](ctx context.Context, read func() T) (answer T, ok bool) {
	ctx, cancel := context.WithTimeout(ctx, fileProbeTimeout)
	defer cancel()
	result := probe.InTime(ctx, cluster.Known[T]{}, func() cluster.Known[T] { return cluster.Is(read()) })
	return result.Value, result.OK
}

// list records the regular files in a directory. It returns the subdirectories and links, because
// calling stat on those could hang.
func (s *snapshotSearch) list(ctx context.Context, in pendingDir, stray bool) (dirsAndLinks []string) {
	dir, err := os.Open(in.path)
	if err != nil {
		s.recordUnread(in.path, i18n.ErrorText(err))
		return nil
	}
	defer dir.Close()
	for err == nil && ctx.Err() == nil {
		var entries []fs.DirEntry
		entries, err = dir.ReadDir(512)
		for _, e := range entries {
			s.entries.Add(1)
			path := filepath.Join(in.path, e.Name())
			kind := e.Type()
			switch {
			case strings.Contains(e.Name(), ".salvor-"), e.Name() == "lost+found":
			case kind.IsDir(), kind&fs.ModeSymlink != 0:
				dirsAndLinks = append(dirsAndLinks, path)
			case kind.IsRegular():
				if info, err := e.Info(); err == nil {
					s.add(snapshotFile{path: path, modified: info.ModTime(), size: info.Size(), id: idOf(info), configured: in.depth == 0 && !stray, stray: stray})
				}
			}
		}
	}
	return dirsAndLinks
}

// isMemberDir reports whether dir has the layout of a data dir's "member" directory
// (etcd: server/storage/datadir).
func isMemberDir(dir string) bool {
	for _, name := range []string{"snap", "wal"} {
		if info, err := os.Stat(filepath.Join(dir, name)); err == nil && info.IsDir() {
			return true
		}
	}
	return false
}

// isBareMemberDir recognizes a "member" directory by its contents, whatever its name is.
func isBareMemberDir(dir string) bool {
	db, err := os.Stat(filepath.Join(dir, "snap", "db"))
	return err == nil && db.Mode().IsRegular() && datadir.MemberDir(dir) == dir
}

// addCopy records a copy of a data dir. info describes its "member" directory.
func (s *snapshotSearch) addCopy(c dataDirCopy, info fs.FileInfo) {
	if !s.enter(info, false) {
		return
	}
	c.modified = info.ModTime()
	if db, err := os.Stat(cluster.CopyFacts{Path: c.path, Bare: c.bare}.DB()); err == nil {
		c.modified = db.ModTime()
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.copies = append(s.copies, c)
}

// strayLocations returns the places where operators commonly leave snapshots and data dirs without
// listing them in salvor.yaml: next to a data dir under a similar name, inside it, and, on a real host,
// the backup directories of kubeadm and other tools.
func (h Host) strayLocations() []string {
	var out []string
	for _, c := range h.Config.Members {
		if c.Host != h.Name || c.DataDir == "" {
			continue
		}
		siblings, err := os.ReadDir(filepath.Dir(c.DataDir))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			continue
		}
		for _, e := range siblings {
			if isNamedAfter(e.Name(), filepath.Base(c.DataDir)) || e.Name() == "member" || isNamedAfter(e.Name(), "member") {
				out = append(out, filepath.Join(filepath.Dir(c.DataDir), e.Name()))
			}
		}
		inside, _ := os.ReadDir(c.DataDir) // the member's facts report any error
		for _, e := range inside {
			path := filepath.Join(c.DataDir, e.Name())
			if e.Name() != "member" && e.Name() != "lost+found" && path != c.WAL() && !strings.Contains(e.Name(), ".salvor") {
				out = append(out, path)
			}
		}
		out = append(out, filesNextToDB(c)...)
		if server, ok := h.server(); ok {
			out = append(append(out, server.SnapshotDir()), renamedParents(c.DataDir)...)
		}
	}
	if host, ok := h.Config.Host(h.Name); ok && host.Via != cluster.ViaChild {
		out = append(out, h.installerLocations()...)
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// filesNextToDB returns the files that an operator has left next to a member's db or its snap directory.
// It omits etcd's own files: raft snapshots, dbs sent by a leader, and those that are being received or
// defragmented (server/etcdserver/api/snap).
func filesNextToDB(c cluster.Member) (out []string) {
	ofEtcd := regexp.MustCompile(`^(db|db\.tmp\..*|tmp\d+|.*\.snap(\.db|\.broken)?|.*\.salvor.*)$`)
	snap := filepath.Dir(c.DB())
	for _, dir := range []string{snap, filepath.Dir(snap)} {
		entries, _ := os.ReadDir(dir) // the member's facts report any error
		for _, e := range entries {
			path := filepath.Join(dir, e.Name())
			besideDB := dir == snap && !ofEtcd.MatchString(e.Name())
			besideSnapDir := dir != snap && (!e.IsDir() || isNamedAfter(e.Name(), "snap"))
			if besideDB || besideSnapDir {
				out = append(out, path)
			}
		}
	}
	return out
}

// isNamedAfter reports whether name is derived from a data dir's own name, such as etcd.old, etcd-backup,
// etcd_2026-12-17, etcdbak or old-etcd. Directories that Salvor moved aside belong to its cases and
// do not count.
func isNamedAfter(name, original string) bool {
	name, original = strings.ToLower(name), strings.ToLower(original)
	if name == original || strings.Contains(name, ".salvor") || strings.HasSuffix(name, ".log") {
		return false
	}
	if strings.HasPrefix(strings.ReplaceAll(name, "_", "-"), original+"-event") {
		return false // a second etcd, such as kubespray's etcd-events
	}
	const separators = "-_.~ +@("
	copyMark := regexp.MustCompile(`^(old|bak|back|bk|orig|copy|save|\d{4})`)
	if rest, ok := strings.CutPrefix(name, original); ok && (strings.ContainsRune(separators, rune(rest[0])) || copyMark.MatchString(rest)) {
		return true
	}
	rest, ok := strings.CutSuffix(name, original)
	return ok && (strings.ContainsRune(separators, rune(rest[len(rest)-1])) || copyMark.MatchString(rest))
}
