package plan

import (
	"path/filepath"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// dirSwap has the paths for replacing one directory of a member: live is its location, aside is where
// it is moved, build is where the replacement is built, and built is the part that is renamed to live.
type dirSwap struct {
	live, aside, build, built string
	// onlyWALFiles is true if the directory stays, and only the WAL files in it are moved.
	onlyWALFiles bool
}

// dirSwaps returns the directories to rename for a member. wal is nil if the WAL moves with data.
//
// A data dir that is a mount point cannot be renamed, and replacing a symbolic link would move the
// data to another disk. In both cases, and if the data dir holds other files, its member subdirectory
// is swapped instead. In a WAL dir that cannot be renamed, the files are moved.
func (in *inputs) dirSwaps(m cluster.Member) (data dirSwap, wal *dirSwap) {
	tag := ".salvor-" + in.choices.Case
	data = dirSwap{live: m.DataDir, aside: m.DataDir + tag, build: m.DataDir + tag + ".new", built: m.DataDir + tag + ".new"}
	disk := in.memberFacts(m.Name).Disk
	_, holdsWAL := m.WALBelow(m.DataDir)
	holdsFixedWAL := holdsWAL && disk.Value.WALFixed
	if disk.OK && (holdsFixedWAL || disk.Value.MountPoint || disk.Value.Link != "" || in.holdsOtherFiles(m)) {
		data.live = filepath.Join(m.DataDir, "member")
		data.aside = filepath.Join(m.DataDir, "member"+tag)
		data.build = filepath.Join(m.DataDir, tag+".new")
		data.built = filepath.Join(data.build, "member")
	}
	if _, movesWithData := m.WALBelow(data.live); m.WALDir != "" && !movesWithData {
		wal = &dirSwap{live: m.WALDir, aside: m.WALDir + tag, build: m.WALDir + tag + ".new", built: m.WALDir + tag + ".new"}
	}
	if disk.Value.WALFixed {
		inside := filepath.Join(m.WALDir, "wal"+tag)
		wal = &dirSwap{live: m.WALDir, aside: inside, build: inside + ".new", built: inside + ".new", onlyWALFiles: true}
	}
	return data, wal
}

// holdsOtherFiles reports whether a member's data dir contains a snapshot, a copy of a member
// directory, or a file that the member needs to start.
func (in *inputs) holdsOtherFiles(m cluster.Member) bool {
	if f := in.memberFacts(m.Name); len(f.Start.Value.Uses) > 0 && f.Disk.Value.State != cluster.DirAbsent {
		return true
	}
	h, _ := in.facts.Host(m.Host)
	inside := func(path string) bool {
		return strings.HasPrefix(path, m.DataDir+"/") && !strings.HasPrefix(path, filepath.Join(m.DataDir, "member")+"/")
	}
	return slices.ContainsFunc(h.Copies, func(c cluster.CopyFacts) bool { return inside(c.Path) }) ||
		slices.ContainsFunc(h.Snapshots, func(s cluster.SnapshotFacts) bool { return s.DB.OK && inside(s.Path) })
}

func (in *inputs) caseFile(host, name string) string {
	h, _ := in.facts.Config.Host(host)
	return filepath.Join(h.StatePath(), "cases", in.choices.Case, name)
}
