package action

import (
	"crypto/sha256"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/internal/host/node/nodetest"
)

// saved gives a snapshot of the machine's etcd.
func (m machine) saved() (path string, content []byte) {
	m.Helper()
	path = filepath.Join(m.TempDir(), "saved.db")
	m.once(SaveSnapshot{Member: "m1", Out: path})
	content, err := os.ReadFile(path)
	m.must(err)
	m.do(Canary{Through: "m1", Case: "later"})
	m.do(SaveSnapshot{Member: "m1", Out: path})
	holds(m.T, path, string(content))
	return path, content
}

func TestWhatIsNoWholeImageIsNeitherTakenNorReplaced(t *testing.T) {
	t.Parallel()
	m := serving(t)
	path, whole := m.saved()
	db := whole[:len(whole)-sha256.Size]
	sealed := func(db []byte) []byte { sum := sha256.Sum256(db); return slices.Concat(db, sum[:]) }
	file := func(content []byte) string {
		return nodetest.Write(t, filepath.Join(t.TempDir(), "image.db"), string(content))
	}
	image := m.do(CheckImage{Path: path}).(Image)
	m.same("with the planned digest", m.do(CheckImage{Path: path, SHA256: image.SHA256}), image)
	m.refuses(CheckImage{Path: path + ".absent"}, "check image")
	m.refuses(CheckImage{Path: file(db)}, "it is not the file that was saved")
	page := os.Getpagesize()
	m.refuses(CheckImage{Path: file(sealed(slices.Concat(db[:2*page], make([]byte, len(db)-2*page))))}, "damaged at")

	torn := SaveSnapshot{Member: "m1", Out: file(db)}
	m.is(torn, Unsure)
	m.refuses(torn, torn.Out)
	holds(t, torn.Out, string(db))

	for _, scattered := range []bool{false, true} {
		a := Salvage{DB: path, Out: filepath.Join(t.TempDir(), "case", "image.db"), Scattered: scattered}
		if _, pages := m.once(a).(datadir.RecoveredPages); pages != scattered {
			t.Errorf("page by page: %v, want %v", pages, scattered)
		}
		a.DB += ".set-aside"
		m.do(a)
		made, err := os.ReadFile(a.Out)
		m.must(err)
		for _, other := range [][]byte{made[:len(made)-sha256.Size], sealed(make([]byte, page))} {
			nodetest.Write(t, a.Out, string(other))
			m.is(a, Unsure)
		}
		m.must(os.Remove(a.Out))
		m.is(a, No)
		nodetest.Write(t, a.Out, string(made))
		nodetest.Write(t, a.Out+".json", `{"sha256":`)
		m.is(a, No)
	}
}

// aSmallDisk is not filled by a snapshot, since a member may lie there too; and no folder is
// moved onto it, nor it away.
func (r realAPI) aSmallDisk() {
	const disk = "/run/disk"
	r.shell("mkdir " + disk + "; mount -t tmpfs -o size=128m none " + disk)
	r.env.Config.Members = []cluster.Member{{Name: "m1", DataDir: r.server.Data, ClientURLs: []string{r.server.Etcd}}}
	save := SaveSnapshot{Member: "m1", Out: disk + "/saved.db"}
	r.refuses(save, "save snapshot of m1: ")
	r.is(save, No)
	db := nodetest.Write(r.T, filepath.Join(r.TempDir(), "data", "db"), "data")
	r.refuses(SetAside{From: filepath.Dir(db), To: disk + "/aside"}, "the two lie on different file systems")
	holds(r.T, db, "data")
	r.refuses(SetAside{From: disk, To: disk + ".aside"}, "it is a mount point")
}
