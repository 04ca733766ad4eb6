package plan

import (
	"path/filepath"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// move is one folder of a member that is swapped: where it is, where it is set
// aside, where its successor is built and what of that is put in place.
type move struct {
	live, aside, build, built string
	// logFiles tells that the folder stays and the files of the log in it move.
	logFiles bool
}

// moves gives the folders that a member's swap has to rename. A data dir that
// is a mount point cannot be renamed, and one that is a symbolic link would
// move to another disk; then its member folder is, as in one in which somebody keeps
// other data. In such a WAL dir the files are.
func (b *builder) moves(m cluster.Member) (data move, wal *move) {
	tag := ".salvor-" + b.choices.Case
	data = move{live: m.DataDir, aside: m.DataDir + tag, build: m.DataDir + tag + ".new", built: m.DataDir + tag + ".new"}
	if f, ok := b.facts.Member(m.Name); ok && f.Disk.OK && (f.Disk.Value.MountPoint || f.Disk.Value.Link != "" || b.shelters(m)) {
		data.live = filepath.Join(m.DataDir, "member")
		data.aside = filepath.Join(m.DataDir, "member"+tag)
		data.build = filepath.Join(m.DataDir, tag+".new")
		data.built = filepath.Join(data.build, "member")
	}
	if m.WALDir != "" {
		wal = &move{live: m.WALDir, aside: m.WALDir + tag, build: m.WALDir + tag + ".new", built: m.WALDir + tag + ".new"}
	}
	if b.memberFacts(m.Name).Disk.Value.WALFixed {
		inside := filepath.Join(m.WALDir, "wal"+tag)
		wal = &move{live: m.WALDir, aside: inside, build: inside + ".new", built: inside + ".new", logFiles: true}
	}
	return data, wal
}

// shelters tells that a snapshot, a moved member folder or something that its start needs
// lies in a member's data dir.
func (b *builder) shelters(m cluster.Member) bool {
	if f := b.memberFacts(m.Name); len(f.Start.Value.Uses) > 0 && f.Disk.Value.State != cluster.DirAbsent {
		return true
	}
	h, _ := b.facts.Host(m.Host)
	inside := func(path string) bool {
		return strings.HasPrefix(path, m.DataDir+"/") && !strings.HasPrefix(path, filepath.Join(m.DataDir, "member")+"/")
	}
	return slices.ContainsFunc(h.Copies, func(c cluster.CopyFacts) bool { return inside(c.Path) }) ||
		slices.ContainsFunc(h.Snapshots, func(s cluster.SnapshotFacts) bool { return s.DB.OK && inside(s.Path) })
}

// caseFile is a file in the case's folder on a host.
func (b *builder) caseFile(host, name string) string {
	h, _ := b.facts.Config.Host(host)
	return filepath.Join(h.State(), "cases", b.choices.Case, name)
}
