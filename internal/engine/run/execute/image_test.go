package execute

import (
	"crypto/sha256"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/internal/host/node/nodetest"
)

// saved returns a snapshot of the host's etcd.
func (m testHost) saved() (path string, content []byte) {
	m.Helper()
	path = filepath.Join(m.TempDir(), "saved.db")
	m.once(action.SaveSnapshot{Member: "m1", Out: path})
	content, err := os.ReadFile(path)
	m.must(err)
	m.do(action.Canary{Through: "m1", Case: "later"})
	m.do(action.SaveSnapshot{Member: "m1", Out: path})
	wantContent(m.T, path, string(content))
	return path, content
}

func TestIntegrationIncompleteImageIsNeitherUsedNorReplaced(t *testing.T) {
	t.Parallel()
	m := serving(t)
	path, whole := m.saved()
	db := whole[:len(whole)-sha256.Size]
	withChecksum := func(db []byte) []byte { sum := sha256.Sum256(db); return slices.Concat(db, sum[:]) }
	file := func(content []byte) string {
		return nodetest.Write(t, filepath.Join(t.TempDir(), "image.db"), string(content))
	}
	image := m.do(action.CheckImage{Path: path}).(Image)
	m.same("with the planned digest", m.do(action.CheckImage{Path: path, SHA256: image.SHA256}), image)
	m.refuses(action.CheckImage{Path: path + ".absent"}, "check image")
	m.refuses(action.CheckImage{Path: file(db)}, "cannot be verified as the file that was saved")
	page := os.Getpagesize()
	m.refuses(action.CheckImage{Path: file(withChecksum(slices.Concat(db[:2*page], make([]byte, len(db)-2*page))))}, "damaged in")

	torn := action.SaveSnapshot{Member: "m1", Out: file(db)}
	m.is(torn, action.Unsure)
	m.refuses(torn, torn.Out)
	wantContent(t, torn.Out, string(db))

	for _, scattered := range []bool{false, true} {
		a := action.Salvage{DB: path, Out: filepath.Join(t.TempDir(), "case", "image.db"), Scattered: scattered}
		if _, pages := m.once(a).(datadir.RecoveredPages); pages != scattered {
			t.Errorf("page by page: %v, want %v", pages, scattered)
		}
		a.DB += ".set-aside"
		m.do(a)
		made, err := os.ReadFile(a.Out)
		m.must(err)
		for _, other := range [][]byte{made[:len(made)-sha256.Size], withChecksum(make([]byte, page))} {
			nodetest.Write(t, a.Out, string(other))
			m.is(a, action.Unsure)
		}
		m.must(os.Remove(a.Out))
		m.is(a, action.No)
		nodetest.Write(t, a.Out, string(made))
		nodetest.Write(t, a.Out+".json", `{"sha256":`)
		m.is(a, action.No)
	}
}

// testSmallDisk checks that a snapshot does not fill a disk, which a member may share. It also
// checks that no directory is moved onto that disk, and that its mount point is not moved.
func (r realAPI) testSmallDisk() {
	const disk = "/run/disk"
	r.shell("mkdir " + disk + "; mount -t tmpfs -o size=128m none " + disk)
	r.env.Config.Members = []cluster.Member{{Name: "m1", DataDir: r.server.Data, ClientURLs: []string{r.server.Etcd}}}
	save := action.SaveSnapshot{Member: "m1", Out: disk + "/saved.db"}
	r.refuses(save, "save snapshot of m1: ")
	r.is(save, action.No)
	db := nodetest.Write(r.T, filepath.Join(r.TempDir(), "data", "db"), "data")
	r.refuses(action.SetAside{From: filepath.Dir(db), To: disk + "/aside"}, "the two paths are on different file systems")
	wantContent(r.T, db, "data")
	r.refuses(action.SetAside{From: disk, To: disk + ".aside"}, "it is a mount point")
}
