package action

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/internal/host/node"
	"github.com/salvor-project/salvor/internal/kube/edit"
)

func TestWhatAMemberIsBuiltWith(t *testing.T) {
	t.Parallel()
	m := serving(t)
	image, _ := m.saved()
	peers := m.env.Config.Members[0].PeerURLs
	for name, part := range map[string]func(machine, BuildMember){
		"revision": machine.builtRevision, "edits": machine.builtEdits, "owner": machine.builtOwner, "label": machine.builtLabel,
		"neighbour": machine.builtNeighbour,
	} {
		t.Run(name, func(t *testing.T) {
			e := cluster.Member{Name: "m1", DataDir: filepath.Join(t.TempDir(), "data"), PeerURLs: peers}
			part(machineOf(t, cluster.Node{}, e), BuildMember{Member: "m1", Name: "m1", Image: image, Dir: e.DataDir + ".new", PeerURLs: peers, InitialCluster: "m1=" + peers[0], Token: "one"})
		})
	}
}

func (m machine) db(dir string) cluster.DB {
	m.Helper()
	d, err := datadir.Inspect(m.Context(), dir, "")
	if err != nil || !d.DB.OK {
		m.Fatalf("read %s: %v, %s", dir, err, d.DB.Why)
	}
	return d.DB.Value
}

// builtRevision: only after a bump is the history gone. What has never run needs no note to
// tell its revision.
func (m machine) builtRevision(a BuildMember) {
	plain := m.once(a).(Built)
	if db := m.db(a.Dir); db.CompactRevision > 0 {
		m.Errorf("without a bump it is compacted at %d", db.CompactRevision)
	}
	a.Dir, a.Bump = a.Dir+".bumped", 100
	bumped := m.once(a).(Built)
	m.same("revision, and where it is compacted", []int64{bumped.Revision, m.db(a.Dir).CompactRevision}, []int64{plain.Revision + 100, plain.Revision + 100})
	m.must(os.Remove(a.Dir + ".salvor.json"))
	m.same("without its note", m.is(a, Yes), bumped)
}

// builtEdits come on top: a verdict compares the content at the revision before them.
func (m machine) builtEdits(a BuildMember) {
	a.Bump, a.Edits = 100, []edit.Edit{adding(configMap("shop", "one")), adding(configMap("shop", "two"))}
	built := m.once(a).(Built)
	m.same("the db's revision", m.db(a.Dir).Revision, built.Revision+2)
	m.same("result of a look", m.is(a, Yes), built)
}

// builtNeighbour: the folder of another member of the same cluster is not this one's.
func (m machine) builtNeighbour(a BuildMember) {
	other := a
	other.Name, other.PeerURLs = "m2", []string{"http://" + m.closedPort()}
	a.InitialCluster += ",m2=" + other.PeerURLs[0]
	other.InitialCluster = a.InitialCluster
	m.once(other)
	m.is(a, Unsure)
	m.refuses(a, a.Dir)
	m.is(other, Yes)
}

// builtOwner is that of the old data, and the member's user where that is lost.
func (m machine) builtOwner(a BuildMember) {
	uid, gid, err := node.LookUp("nobody")
	if err != nil || os.Geteuid() != 0 {
		m.Skip("only root may give files away")
	}
	e := &m.env.Config.Members[0]
	is := func(want ...int) {
		m.Helper()
		m.once(a)
		for _, path := range []string{a.Dir, filepath.Join(a.Dir, "member", "snap", "db")} {
			var s syscall.Stat_t
			m.must(syscall.Stat(path, &s))
			m.same("owner of "+path, []int{int(s.Uid), int(s.Gid)}, want)
		}
	}
	m.once(a)
	m.must(os.Chown(a.Dir, 4711, 4712))
	m.is(a, Yes) // nothing says whose it should be
	e.Run.Process = &cluster.Process{User: "nobody"}
	is(uid, gid)
	if info, err := os.Stat(a.Dir); err != nil || info.Mode().Perm() != 0o700 {
		m.Errorf("its mode: %v, %v", info, err)
	}
	m.must(os.MkdirAll(filepath.Join(e.DataDir, "member"), 0o700))
	m.must(os.Chown(filepath.Join(e.DataDir, "member"), 4711, 4712))
	is(4711, 4712)
}

// builtLabel is the old data dir's, without which a confined etcd may not read the new one.
func (m machine) builtLabel(a BuildMember) {
	const label = "system_u:object_r:container_file_t:s0\x00"
	a.Like = m.TempDir()
	m.once(a)
	if os.Geteuid() != 0 || unix.Lsetxattr(a.Like, labelName, []byte(label), 0) != nil {
		m.Skip("only root may give files away, and a context where the file system keeps one")
	}
	m.once(a)
	m.same("context", string(labelOf(filepath.Join(a.Dir, "member", "snap", "db"))), label)
}
