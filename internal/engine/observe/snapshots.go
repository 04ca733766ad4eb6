package observe

import (
	"context"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
)

// How much of the snapshots is read from end to end, the newest first: as many as
// could be restored, and beyond them a little more, so that a look costs a machine
// that serves no more than that. A small file costs more than its bytes: it counts
// as bytesLeast.
const (
	soundEnough = 4
	bytesBeside = 512 << 20
	bytesLeast  = 4 << 20
)

// partSuffix ends the name of a snapshot while it is saved (etcd: client/v3/snapshot).
const partSuffix = ".part"

// kept is what lies on a machine beside its members: snapshots, the newest first,
// and data dirs that somebody has copied or moved away.
type kept struct {
	snapshots []cluster.SnapshotFacts
	copies    []cluster.CopyFacts
}

// kept looks through the places of snapshots, and through others, too, if strays
// tells that there is need of more. It takes a part of the time for the search and
// for a glance at each file, and the rest for those that count most.
func (m machine) kept(ctx context.Context, strays func() bool) kept {
	s := inTime(ctx, &shelves{}, m.newShelves)
	m.searchAll(ctx, s, strays)
	files, copies, unread := s.found()
	var k kept
	var wg sync.WaitGroup
	wg.Go(func() { k.copies = m.readCopies(ctx, copies) })
	k.snapshots = m.readSnapshots(ctx, files)
	wg.Wait()
	for _, place := range sortedKeys(unread) {
		k.snapshots = append(k.snapshots, cluster.SnapshotFacts{Path: place, DB: cluster.Unknown[cluster.DB]("%s", unread[place])})
	}
	k.snapshots = append(k.snapshots, s.deadLinks()...)
	return k
}

// searchAll goes through all places at the same time, each time for a part of what
// time there is at most.
func (m machine) searchAll(ctx context.Context, s *shelves, strays func() bool) {
	var named []string
	for _, p := range m.cfg.Snapshots {
		if p.Host == m.host {
			named = append(named, p.Path)
		}
	}
	s.searchPlaces(ctx, named, false)
	if strays() {
		s.searchPlaces(ctx, inTime(ctx, nil, m.strayPlaces), true)
	}
}

func (s *shelves) searchPlaces(ctx context.Context, places []string, stray bool) {
	ctx, cancel := partOf(ctx, 4)
	defer cancel()
	var wg sync.WaitGroup
	for _, p := range places {
		wg.Go(func() {
			if !inTime(ctx, false, func() bool { s.search(ctx, p, stray); return true }) && !stray {
				s.fail(p, late)
			}
		})
	}
	wg.Wait()
}

// partOf gives a context that ends after a part of the time that ctx has.
func partOf(ctx context.Context, parts int) (context.Context, context.CancelFunc) {
	end, ok := ctx.Deadline()
	if !ok {
		return context.WithTimeout(ctx, hostBudget/time.Duration(parts))
	}
	return context.WithTimeout(ctx, time.Until(end)/time.Duration(parts))
}

func sortedKeys(m map[string]string) []string {
	var out []string
	for k := range m {
		out = append(out, k)
	}
	slices.Sort(out)
	return out
}

// readSnapshots glances at every file, and reads those that count most.
func (m machine) readSnapshots(ctx context.Context, files []shelved) []cluster.SnapshotFacts {
	files = gatherPieces(ctx, files)
	r := reading{m: m, files: files, facts: make([]cluster.SnapshotFacts, len(files)), packed: map[int]string{}}
	r.glance(ctx)
	r.whole(ctx)
	plain := r.plain(ctx)
	var out []cluster.SnapshotFacts
	for i, f := range r.facts {
		f.Stray, f.PathBytes = files[i].stray, cluster.Inexact(files[i].path)
		if f.Unfinished && f.Trailer == "" {
			continue // it got its name meanwhile
		}
		if !f.DB.OK && !files[i].claims(f) || plain[r.packed[i]] {
			continue // something else that lies there, or the same as a plain file
		}
		out = append(out, f)
	}
	return out
}

// claims tells whether a file is to be told of although it is no snapshot, or was not
// read: by its place and its name somebody may take it for one.
func (f shelved) claims(s cluster.SnapshotFacts) bool {
	unread := s.Trailer == ""
	if s.Packed != "" && unread {
		return true
	}
	switch strings.ToLower(filepath.Ext(strings.TrimSuffix(f.path, partSuffix))) {
	case ".db", ".snap", ".snapshot", ".etcd":
		return !f.stray
	case ".json", ".yaml", ".yml", ".txt", ".md", ".log", ".sha256", ".sha256sum", ".sha512", ".md5", ".sum", ".asc", ".sig", ".key", ".crt", ".pem", ".pub", ".conf", ".env", ".sh":
		return false
	}
	if s.Unfinished {
		return len(s.Damage) > 0 // it begins as a db
	}
	return s.Packed == "" && (f.named || unread && !f.stray)
}

// reading is one reading of many snapshots; facts are those of files, in their order.
type reading struct {
	m     machine
	files []shelved
	facts []cluster.SnapshotFacts
	// packed are the last commits of the dbs in packed files.
	packed map[int]string
	hung   int
}

// plain tells of the last commits in packed files which lie there unpacked, too, and
// sound as far as they were read.
func (r *reading) plain(ctx context.Context) map[string]bool {
	out := map[string]bool{}
	if len(r.packed) == 0 {
		return out
	}
	for i, s := range r.facts {
		if ctx.Err() != nil {
			break
		}
		if s.DB.OK && len(s.Damage) == 0 && (s.Trailer == cluster.TrailerGood || s.Trailer == cluster.TrailerUnread) {
			commit, _ := patiently(ctx, func() (string, bool) { return commitOf(r.files[i].path), true })
			out[commit] = commit != ""
		}
	}
	return out
}

// glance reads a few pages of every file, the newest first, for half of the time at
// most.
func (r *reading) glance(ctx context.Context) {
	ctx, cancel := partOf(ctx, 2)
	defer cancel()
	first := map[fileID]int{}
	for i, f := range r.files {
		r.facts[i] = cluster.SnapshotFacts{Path: f.path, Modified: f.modified, DB: tooLate[cluster.DB]()}
		if ctx.Err() != nil || r.hung > 2 {
			continue
		}
		if o, known := first[f.id]; known && f.id != (fileID{}) {
			r.facts[i] = renamed(r.facts[o], f.path)
			continue
		}
		first[f.id] = i
		type look struct {
			facts  cluster.SnapshotFacts
			commit string
		}
		l, ok := patiently(ctx, func() (look, bool) {
			if len(f.pieces) > 0 {
				return look{f.split(), commitOf(f.pieces...)}, true
			}
			facts := r.m.peek(ctx, f.path)
			commit := ""
			facts.Unfinished = strings.HasSuffix(f.path, partSuffix) && (!facts.DB.OK || len(facts.Damage) > 0 || facts.Trailer == cluster.TrailerMissing)
			if !facts.DB.OK && facts.Trailer != "" && !facts.Unfinished {
				commit = unpack(ctx, &facts)
			}
			return look{facts, commit}, true
		})
		if !ok {
			r.hung++
			continue
		}
		if r.facts[i] = l.facts; l.commit != "" {
			r.packed[i] = l.commit
		}
	}
}

// renamed are the facts of a file under another of its names.
func renamed(s cluster.SnapshotFacts, path string) cluster.SnapshotFacts {
	old := s.Path
	s.Path, s.Damage = path, slices.Clone(s.Damage)
	for i := range s.Damage {
		if s.Damage[i].File == old {
			s.Damage[i].File = path
		}
	}
	return s
}

func (m machine) peek(ctx context.Context, path string) cluster.SnapshotFacts {
	if f, ok := m.landed(path); ok {
		return f
	}
	f, err := datadir.PeekSnapshot(ctx, path)
	if err != nil {
		return cluster.SnapshotFacts{Path: path, Size: f.Size, Modified: f.Modified, DB: cluster.Unknown[cluster.DB]("%v", err)}
	}
	f.Device = deviceOf(path)
	return f
}

// whole reads from end to end what a recovery would take first, with its objects.
func (r *reading) whole(ctx context.Context) {
	sound, beside := 0, int64(0)
	extra, cancel := partOf(ctx, 3)
	defer cancel()
	read := map[fileID]int{} // one name of each file that was read
	for _, i := range r.order() {
		if ctx.Err() != nil {
			return
		}
		s, id := &r.facts[i], r.files[i].id
		if o, known := read[id]; known && id != (fileID{}) {
			*s = renamed(r.facts[o], s.Path)
		} else if !s.ReadWhole() || !s.Hazards.OK && sound < soundEnough {
			if sound >= soundEnough {
				if beside += max(s.Size, bytesLeast); beside > bytesBeside || extra.Err() != nil {
					return
				}
			}
			r.read(ctx, s, sound < soundEnough)
		}
		if s.SHA256 != "" {
			read[id] = i
		}
		if s.Trailer == cluster.TrailerGood && len(s.Damage) == 0 {
			sound++
		}
	}
}

// read reads one snapshot, and what in its objects would hurt.
func (r *reading) read(ctx context.Context, s *cluster.SnapshotFacts, hazards bool) {
	type look struct {
		facts   cluster.SnapshotFacts
		objects *datadir.Objects
		ok      bool
	}
	path, device := s.Path, s.Device
	l := gently(ctx, look{}, func() look {
		f, objects, err := datadir.InspectSnapshotObjects(ctx, path)
		if err != nil || ctx.Err() != nil || !hazards {
			objects.Close() // nobody may be there any more to do it
			objects = nil
		}
		return look{f, objects, err == nil}
	})
	if !l.ok {
		return // what the glance has seen stands
	}
	known := s.Hazards
	*s = l.facts
	s.Device, s.Hazards = device, known
	switch {
	case l.objects == nil:
	case s.DB.OK && len(s.Damage) == 0 && s.Trailer == cluster.TrailerGood:
		s.Hazards = r.m.readHazards(ctx, l.objects).hazards
	default:
		l.objects.Close()
	}
}

// order gives the snapshots that are worth to be read: the one that was written
// last, then by revision, the highest first, this cluster's before others.
func (r *reading) order() []int {
	var out []int
	for i, s := range r.facts {
		if s.DB.OK && len(s.Damage) == 0 && s.Trailer != cluster.TrailerMissing {
			out = append(out, i)
		}
	}
	if len(out) == 0 {
		return nil
	}
	newest := out[0]
	slices.SortStableFunc(out, func(a, b int) int {
		x, y := r.facts[a].DB.Value, r.facts[b].DB.Value
		if ours := r.m.ours(x.Members); ours != r.m.ours(y.Members) {
			if ours {
				return -1
			}
			return 1
		}
		switch {
		case a == newest:
			return -1
		case b == newest:
			return 1
		}
		return int(max(-1, min(1, y.Revision-x.Revision)))
	})
	return out
}

// ours tells whether a member list shares a name or a peer URL with the configured
// members, or names nobody.
func (m machine) ours(list []cluster.MemberEntry) bool {
	for _, e := range list {
		for _, c := range m.cfg.Members {
			if e.Name == c.Name || cluster.SharesURL(e.PeerURLs, c.PeerURLs) {
				return true
			}
		}
	}
	return len(list) == 0
}
