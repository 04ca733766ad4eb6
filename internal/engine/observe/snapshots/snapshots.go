// Package snapshots finds and checks the data on the local host that no member uses: snapshot files,
// including archived and split ones, and copies of data dirs. It limits how much it reads, and skips
// files that hang.
package snapshots

import (
	"cmp"
	"context"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/observe/probe"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/internal/etcd/opener"
	"github.com/salvor-project/salvor/internal/kube/hazard"
)

// These limits keep the load of an observation low on a serving host. Snapshots are read in full,
// newest first, until enoughIntact intact ones are found, and then up to maxExtraBytes more. A small
// file costs more than its size suggests, so it counts as minFileCost.
const (
	enoughIntact  = 4
	maxExtraBytes = 512 << 20
	minFileCost   = 4 << 20
)

// partSuffix ends the name of a snapshot while it is being saved (etcd: client/v3/snapshot).
const partSuffix = ".part"

// Host is the local host, on which to search.
type Host struct {
	Config cluster.Config
	// Name is the host's name in Config.
	Name string
	// Root is prefixed to the backup directories. Only tests set it.
	Root string
	// HazardInputs reads the host's settings and keys that the objects are checked against.
	HazardInputs func() hazard.Inputs
}

// Found holds the data on a host other than its members': snapshots, newest first, and data dirs
// that an operator has copied or moved aside.
type Found struct {
	Snapshots []cluster.SnapshotFacts
	Copies    []cluster.CopyFacts
}

// Find searches the configured snapshot locations, and the stray locations too if strays returns
// true. It spends part of the time on the search and on peeking at each file, and the rest on reading
// the most relevant files in full.
func (h Host) Find(ctx context.Context, strays func() bool) Found {
	search := probe.InTime(ctx, emptySearch(), h.newSnapshotSearch)
	mayNeedRestore := false
	h.searchAll(ctx, search, func() bool { mayNeedRestore = strays(); return mayNeedRestore })
	files, copies, unread := search.found()
	var found Found
	var wg sync.WaitGroup
	wg.Go(func() { found.Copies = h.readCopies(ctx, copies) })
	found.Snapshots = h.readSnapshots(ctx, files, mayNeedRestore)
	wg.Wait()
	for _, place := range slices.Sorted(maps.Keys(unread)) {
		found.Snapshots = append(found.Snapshots, cluster.SnapshotFacts{Path: place, DB: cluster.Unknown[cluster.DB]("%s", unread[place])})
	}
	found.Snapshots = append(found.Snapshots, search.deadLinks()...)
	return found
}

// ReadSaved reads the snapshots that cases have saved, except those that Find has found. It does not search for them,
// because they matter only if a member has lost its data.
func (h Host) ReadSaved(ctx context.Context, paths []string, found []cluster.SnapshotFacts) []cluster.SnapshotFacts {
	paths = slices.DeleteFunc(paths, func(path string) bool {
		return slices.ContainsFunc(found, func(s cluster.SnapshotFacts) bool { return s.Path == path })
	})
	ctx, cancel := probe.WithFractionOfTime(ctx, 2) // the histories are still to be compared
	defer cancel()
	search := emptySearch()
	search.searchLocations(ctx, paths, true)
	files, _, _ := search.found()
	return h.readSnapshots(ctx, files, true)
}

// searchAll searches the configured locations concurrently, and then the stray ones. Each pass gets
// only a fraction of the remaining time.
func (h Host) searchAll(ctx context.Context, s *snapshotSearch, strays func() bool) {
	var configured []string
	for _, p := range h.Config.Snapshots {
		if p.Host == h.Name {
			configured = append(configured, p.Path)
		}
	}
	s.searchLocations(ctx, configured, false)
	if strays() {
		s.searchLocations(ctx, probe.InTime(ctx, nil, h.strayLocations), true)
	}
}

// searchLocations searches the places concurrently. One that hangs is reported, unless it is a stray one.
func (s *snapshotSearch) searchLocations(ctx context.Context, places []string, stray bool) {
	ctx, cancel := probe.WithFractionOfTime(ctx, 4)
	defer cancel()
	var wg sync.WaitGroup
	for _, p := range places {
		wg.Go(func() {
			finished := probe.InTime(ctx, false, func() bool { s.search(ctx, p, stray); return true })
			if !finished && !stray {
				s.recordUnread(p, probe.NotFinishedText())
			}
		})
	}
	wg.Wait()
}

// readSnapshots peeks at every file, and reads the most relevant ones in full.
func (h Host) readSnapshots(ctx context.Context, files []snapshotFile, mayNeedRestore bool) []cluster.SnapshotFacts {
	files = gatherPieces(ctx, files)
	r := snapshotReader{host: h, files: files, facts: make([]cluster.SnapshotFacts, len(files)), mayNeedRestore: mayNeedRestore,
		archives: map[int]opener.Packed{}, archiveCommits: map[int]string{}, duplicates: map[int]bool{}}
	r.peekAll(ctx)
	r.readBest(ctx)
	unpacked := r.unpackedCommits(ctx)
	for i, commit := range r.archiveCommits {
		r.duplicates[i] = unpacked[commit]
	}
	r.readPacked(ctx)
	r.markExtracted()
	var out []cluster.SnapshotFacts
	for i, f := range r.facts {
		f.Stray, f.PathBytes = files[i].stray, cluster.BytesIfInvalidUTF8(files[i].path)
		if f.Unfinished && f.Trailer == "" {
			continue // the save finished and the file was renamed in the meantime
		}
		isSnapshot := f.DB.OK || r.archives[i].HasDB || files[i].looksLikeSnapshot(f)
		if !isSnapshot || r.duplicates[i] {
			continue // not a snapshot, or an archive of a snapshot that is also present unpacked
		}
		out = append(out, f)
	}
	return out
}

// looksLikeSnapshot reports whether a file must be reported even though it is not a snapshot or was not
// read, because an operator might take it for one from its location and name.
func (f snapshotFile) looksLikeSnapshot(s cluster.SnapshotFacts) bool {
	unread := s.Trailer == ""
	if s.Packed != "" && (unread || s.Trailer == cluster.TrailerWrong) {
		return true
	}
	switch strings.ToLower(filepath.Ext(strings.TrimSuffix(f.path, partSuffix))) {
	case ".db", ".snap", ".snapshot", ".etcd":
		return !f.stray
	case ".json", ".yaml", ".yml", ".txt", ".md", ".log", ".sha256", ".sha256sum", ".sha512", ".md5", ".sum", ".asc", ".sig", ".key", ".crt", ".pem", ".pub", ".conf", ".env", ".sh":
		return false
	}
	if s.Unfinished {
		return len(s.Damage) > 0 // it starts like a db
	}
	return s.Packed == "" && (f.configured || unread && !f.stray)
}

// snapshotReader reads a set of snapshots. facts[i] describes files[i].
type snapshotReader struct {
	host  Host
	files []snapshotFile
	facts []cluster.SnapshotFacts
	// mayNeedRestore is false if the cluster serves, so that an archive can stay unread.
	mayNeedRestore bool
	// archives holds the archives that may contain a db, by index in files. archiveCommits has the last commit
	// of those that contain nothing else, and of split files. duplicates marks those that are also unpacked.
	archives       map[int]opener.Packed
	archiveCommits map[int]string
	duplicates     map[int]bool
	hung           int
}

// unpackedCommits returns the last commits of the unpacked snapshots that are intact as far as they were
// read. An archive with one of these commits is a duplicate.
func (r *snapshotReader) unpackedCommits(ctx context.Context) map[string]bool {
	out := map[string]bool{}
	if len(r.archiveCommits) == 0 {
		return out
	}
	for i, s := range r.facts {
		if ctx.Err() != nil {
			break
		}
		if s.DB.OK && len(s.Damage) == 0 && (s.Trailer == cluster.TrailerGood || s.Trailer == cluster.TrailerUnread) {
			commit, _ := withFileTimeout(ctx, func() string { return commitOf(r.files[i].path) })
			out[commit] = commit != ""
		}
	}
	return out
}

// peekAll reads a few pages of every file, newest first, using at most half of the remaining time.
func (r *snapshotReader) peekAll(ctx context.Context) {
	ctx, cancel := probe.WithFractionOfTime(ctx, 2)
	defer cancel()
	firstIndex := map[fileID]int{}
	for i, f := range r.files {
		r.facts[i] = cluster.SnapshotFacts{Path: f.path, Modified: f.modified, DB: probe.TimedOut[cluster.DB]()}
		if ctx.Err() != nil || r.hung > maxHung {
			continue
		}
		if o, known := firstIndex[f.id]; known && f.id != (fileID{}) {
			r.facts[i] = withPath(r.facts[o], f.path)
			if a, ok := r.archives[o]; ok {
				r.archives[i], r.archiveCommits[i] = a, r.archiveCommits[o]
			}
			continue
		}
		firstIndex[f.id] = i
		peeked, ok := withFileTimeout(ctx, func() peekedFile { return r.host.peekFile(ctx, f) })
		if !ok {
			r.hung++
			continue
		}
		r.facts[i] = peeked.facts
		if peeked.mayHaveDB {
			r.archives[i] = peeked.Packed
		}
		if peeked.Commit != "" {
			r.archiveCommits[i] = peeked.Commit
		}
	}
}

// peekedFile is what the beginning of a file shows. mayHaveDB is set only for an archive.
type peekedFile struct {
	facts cluster.SnapshotFacts
	opener.Packed
	mayHaveDB bool
}

func (h Host) peekFile(ctx context.Context, f snapshotFile) (p peekedFile) {
	if len(f.pieces) > 0 {
		p.facts, p.Commit = f.splitFacts(), commitOf(f.pieces...)
		return p
	}
	s := h.peek(ctx, f.path)
	notIntact := !s.DB.OK || len(s.Damage) > 0 // a tar archive can look like a db without its first page
	s.Unfinished = strings.HasSuffix(f.path, partSuffix) && (notIntact || s.Trailer == cluster.TrailerMissing)
	if notIntact && s.Trailer != "" && !s.Unfinished {
		p.Packed, p.mayHaveDB = peekArchive(ctx, &s)
	}
	p.facts = s
	return p
}

// withPath returns the facts of a file under another of its names.
func withPath(s cluster.SnapshotFacts, path string) cluster.SnapshotFacts {
	old := s.Path
	s.Path, s.Damage = path, slices.Clone(s.Damage)
	for i := range s.Damage {
		if s.Damage[i].File == old {
			s.Damage[i].File = path
		}
	}
	return s
}

// peek returns the cached facts of a snapshot, or else those that its first pages show.
func (h Host) peek(ctx context.Context, path string) cluster.SnapshotFacts {
	if f, ok := h.Cached(path); ok {
		return f
	}
	f, err := datadir.PeekSnapshot(ctx, path)
	if err != nil {
		return cluster.SnapshotFacts{Path: path, Size: f.Size, Modified: f.Modified, DB: cluster.Unknown[cluster.DB]("%v", err)}
	}
	f.Device = probe.Device(path)
	return f
}

// readBest reads in full, and scans for hazards, the snapshots that a recovery would prefer.
func (r *snapshotReader) readBest(ctx context.Context) {
	intact, extraBytes := 0, int64(0)
	extraCtx, cancel := probe.WithFractionOfTime(ctx, 3)
	defer cancel()
	read := map[fileID]int{} // the index of one name of each file that was read
	for _, i := range r.readingOrder() {
		if ctx.Err() != nil {
			return
		}
		s, id := &r.facts[i], r.files[i].id
		needMore := intact < enoughIntact
		if o, known := read[id]; known && id != (fileID{}) {
			*s = withPath(r.facts[o], s.Path)
		} else if !s.ReadWhole() || needMore && !s.Hazards.OK {
			if !needMore {
				extraBytes += max(s.Size, minFileCost)
				if extraBytes > maxExtraBytes || extraCtx.Err() != nil {
					return
				}
			}
			r.host.readWhole(ctx, s, needMore)
		}
		if s.SHA256 != "" {
			read[id] = i
		}
		if s.Trailer == cluster.TrailerGood && len(s.Damage) == 0 {
			intact++
		}
	}
}

// readWhole reads one snapshot in full and, if scanHazards is set, scans its objects.
func (h Host) readWhole(ctx context.Context, s *cluster.SnapshotFacts, scanHazards bool) {
	type look struct {
		facts   cluster.SnapshotFacts
		objects *datadir.Objects
		ok      bool
	}
	path, device := s.Path, s.Device
	result := probe.AtLowPriority(ctx, look{}, func() look {
		f, objects, err := datadir.InspectSnapshotObjects(ctx, path)
		if err != nil || ctx.Err() != nil || !scanHazards {
			objects.Close() // the caller may have given up, and would never close them
			objects = nil
		}
		return look{f, objects, err == nil}
	})
	if !result.ok {
		return // keep the facts from peeking
	}
	knownHazards := s.Hazards
	*s = result.facts
	s.Device, s.Hazards = device, knownHazards
	switch {
	case result.objects == nil:
	case s.DB.OK && len(s.Damage) == 0 && s.Trailer == cluster.TrailerGood:
		s.Hazards = probe.Hazards(ctx, result.objects, h.HazardInputs).Hazards
	default:
		result.objects.Close()
	}
}

// readingOrder returns the snapshots that are worth reading. This cluster's come before others. Within each
// group, the most recently written one is first, followed by the rest in descending order of revision.
func (r *snapshotReader) readingOrder() []int {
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
		if ours := r.host.isThisCluster(x.Members); ours != r.host.isThisCluster(y.Members) {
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
		return cmp.Compare(y.Revision, x.Revision)
	})
	return out
}

// isThisCluster reports whether a member list is empty, or shares a name or a peer URL with the
// configured members.
func (h Host) isThisCluster(list []cluster.MemberEntry) bool {
	for _, e := range list {
		for _, c := range h.Config.Members {
			if c.IsListedAs(e) || cluster.SharesURL(e.PeerURLs, h.Config.KnownPeerURLs()) {
				return true
			}
		}
	}
	return len(list) == 0
}
