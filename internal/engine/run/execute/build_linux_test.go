package execute

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/run/internal/selinux"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/internal/host/node"
	"github.com/salvor-project/salvor/internal/kube/edit"
)

func TestIntegrationBuildMember(t *testing.T) {
	t.Parallel()
	m := serving(t)
	image, _ := m.saved()
	peers := m.env.Config.Members[0].PeerURLs
	for name, part := range map[string]func(testHost, action.BuildMember){
		"revision": testHost.checkBuiltRevision, "edits": testHost.checkBuiltEdits, "owner": testHost.checkBuiltOwner, "label": testHost.checkBuiltLabel,
		"neighbour": testHost.checkBuiltNeighbor,
	} {
		t.Run(name, func(t *testing.T) {
			e := cluster.Member{Name: "m1", DataDir: filepath.Join(t.TempDir(), "data"), PeerURLs: peers}
			part(newTestHost(t, cluster.Node{}, e), action.BuildMember{Member: "m1", Name: "m1", Image: image, Dir: e.DataDir + ".new", PeerURLs: peers, InitialCluster: "m1=" + peers[0], Token: "one"})
		})
	}
}

func (m testHost) db(dir string) cluster.DB {
	m.Helper()
	d, err := datadir.Inspect(m.Context(), dir, "")
	if err != nil || !d.DB.OK {
		m.Fatalf("read %s: %v, %s", dir, err, d.DB.Why)
	}
	return d.DB.Value
}

// checkBuiltRevision checks that only a bump compacts the history, and that the revision of a data
// dir that has never run is known without the file next to it.
func (m testHost) checkBuiltRevision(a action.BuildMember) {
	plain := m.once(a).(Built)
	if db := m.db(a.Dir); db.CompactRevision > 0 {
		m.Errorf("without a bump it is compacted at %d, want no compaction", db.CompactRevision)
	}
	a.Dir, a.Bump = a.Dir+".bumped", 100
	bumped := m.once(a).(Built)
	m.same("revision and compact revision", []int64{bumped.Revision, m.db(a.Dir).CompactRevision}, []int64{plain.Revision + 100, plain.Revision + 100})
	m.must(os.Remove(a.Dir + ".salvor.json"))
	m.same("without the build report", m.is(a, action.Yes), bumped)
}

// checkBuiltEdits checks that edits come on top, because verification compares the revision before
// them.
func (m testHost) checkBuiltEdits(a action.BuildMember) {
	a.Bump, a.Edits = 100, []edit.Edit{adding(configMap("shop", "one")), adding(configMap("shop", "two"))}
	built := m.once(a).(Built)
	m.same("the db's revision", m.db(a.Dir).Revision, built.Revision+2)
	m.same("result of Done", m.is(a, action.Yes), built)
}

// checkBuiltNeighbor checks that another member's directory is not mistaken for this member's.
func (m testHost) checkBuiltNeighbor(a action.BuildMember) {
	other := a
	other.Name, other.PeerURLs = "m2", []string{"http://" + m.closedPort()}
	a.InitialCluster += ",m2=" + other.PeerURLs[0]
	other.InitialCluster = a.InitialCluster
	m.once(other)
	m.is(a, action.Unsure)
	m.refuses(a, a.Dir)
	m.is(other, action.Yes)
	other.Token = "of another recovery"
	m.is(other, action.Unsure)
}

// checkBuiltOwner checks that the owner is that of the old data, or the member's user if that is lost.
func (m testHost) checkBuiltOwner(a action.BuildMember) {
	uid, gid, err := node.LookupUser("nobody")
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
	m.is(a, action.Yes) // no owner is known
	e.Run.Process = &cluster.Process{User: "nobody"}
	is(uid, gid)
	if info, err := os.Stat(a.Dir); err != nil || info.Mode().Perm() != 0o700 {
		m.Errorf("got %v, %v; want mode 0700", info, err)
	}
	m.must(os.MkdirAll(filepath.Join(e.DataDir, "member"), 0o700))
	m.must(os.Chown(filepath.Join(e.DataDir, "member"), 4711, 4712))
	is(4711, 4712)
}

// checkBuiltLabel checks that the SELinux context is copied, without which a confined etcd cannot
// read the data.
func (m testHost) checkBuiltLabel(a action.BuildMember) {
	const label = "system_u:object_r:container_file_t:s0\x00"
	a.OwnerFrom = m.TempDir()
	m.once(a)
	if os.Geteuid() != 0 || unix.Lsetxattr(a.OwnerFrom, "security.selinux", []byte(label), 0) != nil {
		m.Skip("only root may give files away, and a context where the file system keeps one")
	}
	m.once(a)
	m.same("context", string(selinux.Label(filepath.Join(a.Dir, "member", "snap", "db"))), label)
}
