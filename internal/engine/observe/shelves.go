package observe

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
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
	"github.com/salvor-project/salvor/internal/etcd/datadir"
)

// The bounds of the search for snapshots: how deep below a place, how many folders,
// and how many files are kept in mind, the newest of them.
const (
	shelfDeep    = 10
	shelfFolders = 5000
	shelfFiles   = 10_000
)

// shelfLinks is how many links that lead nowhere are named: a volume that is not mounted
// may leave one for every hour.
const shelfLinks = 20

// shelfPatience is how long one folder or one file may take before it is left
// behind: one that hangs must not hide the others.
const shelfPatience = 2 * time.Second

// shelved is a file that may be a snapshot.
type shelved struct {
	path     string
	modified time.Time
	size     int64
	// pieces are the files, this one first, into which a snapshot was split.
	pieces []string
	// id tells two names of one file; zero when it is not known.
	id fileID
	// named tells that salvor.yaml names the file itself, or the folder that it
	// lies in: then it is told of even if it is no snapshot.
	named, stray bool
}

// fileID tells a file from all others of its machine.
type fileID struct{ device, inode uint64 }

func idOf(info fs.FileInfo) fileID {
	if st, ok := info.Sys().(*syscall.Stat_t); ok {
		return fileID{uint64(st.Dev), st.Ino}
	}
	return fileID{}
}

// shelves is one search through places of snapshots. What it has found so far can
// be taken at any time.
type shelves struct {
	mu     sync.Mutex
	files  []shelved
	copies []copied
	// unread are folders that could not be read, with the reason.
	unread map[string]string
	// links are those that could not be followed.
	links []cluster.SnapshotFacts
	// seen are folders that were visited: links may lead in circles. own are the
	// members' data dirs, which are visited only where salvor.yaml names them.
	seen, own map[fileID]bool
	folders   int
	// entries grows while a folder is listed.
	entries atomic.Int64
}

// copied is a folder that looks like a data dir and is no member's.
type copied struct {
	path     string
	modified time.Time
	// bare tells the folder member itself, under whatever name.
	stray, bare bool
}

// newShelves begins a search that goes round the members' own data.
func (m machine) newShelves() *shelves {
	s := &shelves{seen: map[fileID]bool{}, own: map[fileID]bool{}, unread: map[string]string{}}
	for _, c := range m.cfg.Members {
		if c.Host != m.host {
			continue
		}
		for _, dir := range []string{c.DataDir, filepath.Join(c.DataDir, "member"), c.WAL()} {
			if info, err := os.Stat(dir); err == nil {
				s.own[idOf(info)] = true
			}
		}
	}
	return s
}

// found gives what was found until now, the newest first.
func (s *shelves) found() (files []shelved, copies []copied, unread map[string]string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.keepNewest(shelfFiles)
	copies = slices.Clone(s.copies)
	slices.SortStableFunc(copies, func(a, b copied) int { return b.modified.Compare(a.modified) })
	unread = map[string]string{}
	for path, why := range s.unread {
		unread[path] = why
	}
	return slices.Clone(s.files), copies, unread
}

// keepNewest forgets the oldest files beyond a number; s.mu is held.
func (s *shelves) keepNewest(most int) {
	slices.SortStableFunc(s.files, func(a, b shelved) int {
		if c := b.modified.Compare(a.modified); c != 0 {
			return c
		}
		return strings.Compare(b.path, a.path) // of one moment: names tend to count upwards
	})
	s.files = s.files[:min(len(s.files), most)]
}

func (s *shelves) add(f shelved) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.files = append(s.files, f); len(s.files) >= 2*shelfFiles {
		s.keepNewest(shelfFiles)
	}
}

func (s *shelves) fail(path, why string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.unread[path] = why
}

// noteLink keeps a link that may have led to snapshots. Its time is its own: by
// that a dead one is told from the newest.
func (s *shelves) noteLink(f shelved, cause error) {
	own, err := os.Lstat(f.path)
	if err != nil || own.Mode()&fs.ModeSymlink == 0 || !f.claims(cluster.SnapshotFacts{}) {
		return // removed meanwhile, or nothing that anybody takes for snapshots
	}
	db := unreached[cluster.DB](f.path, cause).For(cluster.ReasonDangling)
	facts := cluster.SnapshotFacts{Path: f.path, PathBytes: cluster.Inexact(f.path), Modified: own.ModTime(), DB: db}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.links = append(s.links, facts)
}

// deadLinks gives the links that could not be followed, the newest first.
func (s *shelves) deadLinks() []cluster.SnapshotFacts {
	s.mu.Lock()
	defer s.mu.Unlock()
	slices.SortFunc(s.links, func(a, b cluster.SnapshotFacts) int {
		return cmp.Or(b.Modified.Compare(a.Modified), strings.Compare(a.Path, b.Path))
	})
	return slices.Clone(s.links[:min(len(s.links), shelfLinks)])
}

// enter tells whether a folder is to be visited, which it is once.
func (s *shelves) enter(info fs.FileInfo, named bool) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	id := idOf(info)
	if s.seen[id] || s.own[id] && !named || s.folders >= shelfFolders {
		return false
	}
	s.seen[id] = true
	s.folders++
	return true
}

// folder is one that is still to be visited.
type folder struct {
	path     string
	modified time.Time
	deep     int
}

// search looks through a place: the files that lie in it first, then the folders
// below, the newest first, and what links lead to.
func (s *shelves) search(ctx context.Context, place string, stray bool) {
	info, err := os.Stat(place)
	if err != nil {
		return // the facts of places say it
	}
	if !info.IsDir() {
		s.add(shelved{path: place, modified: info.ModTime(), size: info.Size(), id: idOf(info), named: !stray, stray: stray})
		return
	}
	if isBare(place) {
		s.addCopy(copied{path: place, stray: stray, bare: true}, info)
		return
	}
	if !s.enter(info, true) {
		return
	}
	hung := 0
	for next := []folder{{path: place}}; len(next) > 0 && ctx.Err() == nil; {
		f := next[0]
		next = next[1:]
		var below []folder
		others, ok := s.listing(ctx, f, stray)
		if !ok {
			s.fail(f.path, late)
			hung++
		}
		for _, path := range others {
			info, ok := patiently(ctx, func() (fs.FileInfo, bool) {
				info, err := os.Stat(path) // of what a link leads to
				if err != nil {
					s.noteLink(shelved{path: path, stray: stray}, err)
					return nil, true
				}
				return info, true
			})
			switch {
			case !ok:
				s.fail(path, late)
				hung++
			case info == nil:
			case info.Mode().IsRegular():
				s.add(shelved{path: path, modified: info.ModTime(), size: info.Size(), id: idOf(info), named: f.deep == 0 && !stray, stray: stray})
			case info.IsDir() && filepath.Base(path) == "member" && isMember(path):
				s.addCopy(copied{path: f.path, stray: stray}, info)
			case info.IsDir() && isBare(path):
				s.addCopy(copied{path: path, stray: stray, bare: true}, info)
			case info.IsDir() && f.deep < shelfDeep && s.enter(info, false):
				below = append(below, folder{path, info.ModTime(), f.deep + 1})
			}
			if hung > 2 {
				s.fail(place, late)
				return
			}
		}
		slices.SortStableFunc(below, func(a, b folder) int { return b.modified.Compare(a.modified) })
		next = append(next, below...)
	}
}

// listing is list for a folder that may hang: it has time as long as it gets on.
func (s *shelves) listing(ctx context.Context, in folder, stray bool) (others []string, ok bool) {
	answer := make(chan []string, 1)
	go func() { answer <- s.list(ctx, in, stray) }()
	for {
		before := s.entries.Load()
		select {
		case others = <-answer:
			return others, ctx.Err() == nil
		case <-ctx.Done():
			return nil, false
		case <-time.After(shelfPatience):
			if s.entries.Load() == before {
				return nil, false
			}
		}
	}
}

// patiently runs what may hang on a dead network mount; ok is false when it has no
// answer in shelfPatience.
func patiently[T any](ctx context.Context, probe func() (T, bool)) (answer T, ok bool) {
	type result struct {
		value T
		ok    bool
	}
	ctx, cancel := context.WithTimeout(ctx, shelfPatience)
	defer cancel()
	r := inTime(ctx, result{}, func() result {
		v, ok := probe()
		return result{v, ok}
	})
	return r.value, r.ok
}

// list notes the plain files of a folder, and gives its folders and links: to ask
// what those are may hang.
func (s *shelves) list(ctx context.Context, in folder, stray bool) (others []string) {
	dir, err := os.Open(in.path)
	if err != nil {
		s.fail(in.path, err.Error())
		return nil
	}
	defer dir.Close()
	for err == nil && ctx.Err() == nil {
		var entries []fs.DirEntry
		entries, err = dir.ReadDir(512)
		for _, e := range entries {
			s.entries.Add(1)
			path := filepath.Join(in.path, e.Name())
			switch kind := e.Type(); {
			case strings.Contains(e.Name(), ".salvor-"), e.Name() == "lost+found":
			case kind.IsDir(), kind&fs.ModeSymlink != 0:
				others = append(others, path)
			case kind.IsRegular():
				if info, err := e.Info(); err == nil {
					s.add(shelved{path: path, modified: info.ModTime(), size: info.Size(), id: idOf(info), named: in.deep == 0 && !stray, stray: stray})
				}
			}
		}
	}
	return others
}

// isMember tells the folder in a data dir that holds everything
// (etcd: server/storage/datadir).
func isMember(dir string) bool {
	for _, name := range []string{"snap", "wal"} {
		if info, err := os.Stat(filepath.Join(dir, name)); err == nil && info.IsDir() {
			return true
		}
	}
	return false
}

// isBare tells such a folder by what it holds, whatever it is called.
func isBare(dir string) bool {
	db, err := os.Stat(filepath.Join(dir, "snap", "db"))
	return err == nil && db.Mode().IsRegular() && datadir.MemberOf(dir) == dir
}

// addCopy notes a data dir that is no member's; info is of its member folder.
func (s *shelves) addCopy(c copied, info fs.FileInfo) {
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

// strayPlaces are where people put snapshots and data dirs without a word in
// salvor.yaml: beside a member's data dir, under its name and more, in it, and, on a
// machine of its own, where kubeadm and others keep them.
func (m machine) strayPlaces() []string {
	var out []string
	for _, c := range m.cfg.Members {
		if c.Host != m.host || c.DataDir == "" {
			continue
		}
		beside, err := os.ReadDir(filepath.Dir(c.DataDir))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			continue
		}
		for _, e := range beside {
			if namedAfter(e.Name(), filepath.Base(c.DataDir)) || e.Name() == "member" || namedAfter(e.Name(), "member") {
				out = append(out, filepath.Join(filepath.Dir(c.DataDir), e.Name()))
			}
		}
		inside, _ := os.ReadDir(c.DataDir) // the facts of the member say why not
		for _, e := range inside {
			path := filepath.Join(c.DataDir, e.Name())
			if e.Name() != "member" && e.Name() != "lost+found" && path != c.WAL() && !strings.Contains(e.Name(), ".salvor") {
				out = append(out, path)
			}
		}
		out = append(out, besideDB(c)...)
	}
	if h, ok := m.cfg.Host(m.host); ok && h.Via != cluster.ViaChild {
		for _, dir := range []string{"/etc/kubernetes/tmp", "/var/backups", "/var/lib/etcd-backup", "/opt/etcd-backup", "/backup"} {
			out = append(out, m.at(dir))
		}
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// besideDB are the files that somebody has put beside a member's db or its folder. What
// etcd keeps there itself is left out: snapshots of raft, dbs that a leader has sent, and
// those that it is receiving or defragmenting (server/etcdserver/api/snap).
func besideDB(c cluster.Member) (out []string) {
	own := regexp.MustCompile(`^(db|db\.tmp\..*|tmp\d+|.*\.snap(\.db|\.broken)?|.*\.salvor.*)$`)
	snap := filepath.Dir(c.DB())
	for _, dir := range []string{snap, filepath.Dir(snap)} {
		entries, _ := os.ReadDir(dir) // the facts of the member say why not
		for _, e := range entries {
			path := filepath.Join(dir, e.Name())
			if dir == snap && !own.MatchString(e.Name()) || dir != snap && (!e.IsDir() || namedAfter(e.Name(), "snap")) {
				out = append(out, path)
			}
		}
	}
	return out
}

// namedAfter tells a name that somebody made of a data dir's own: etcd.old,
// etcd-backup, etcd_2026-12-17, etcdbak, old-etcd. What Salvor has set aside belongs to
// its cases.
func namedAfter(name, own string) bool {
	name, own = strings.ToLower(name), strings.ToLower(own)
	if name == own || strings.Contains(name, ".salvor") || strings.HasSuffix(name, ".log") {
		return false
	}
	const joints = "-_.~ +@("
	glued := regexp.MustCompile(`^(old|bak|back|bk|orig|copy|save|\d{4})`)
	if rest, ok := strings.CutPrefix(name, own); ok && (strings.ContainsRune(joints, rune(rest[0])) || glued.MatchString(rest)) {
		return true
	}
	rest, ok := strings.CutSuffix(name, own)
	return ok && (strings.ContainsRune(joints, rune(rest[len(rest)-1])) || glued.MatchString(rest))
}
