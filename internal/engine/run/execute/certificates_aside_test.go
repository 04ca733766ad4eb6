package execute

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/action"
)

func TestCertificatesAreSetAsideOnce(t *testing.T) {
	dir := t.TempDir()
	m := newTestHost(t, cluster.Node{}, cluster.Member{Name: "m1", DataDir: t.TempDir(), Run: cluster.Supervisor{Process: &cluster.Process{Command: []string{dir + "/server"}}}})
	reissued, missing := dir+"/a.crt", dir+"/b.crt"
	m.must(os.WriteFile(reissued, []byte("old"), 0o600))
	m.must(os.WriteFile(missing, []byte("old"), 0o600))
	a := action.SetCertificatesAside{Member: "m1", Files: []string{reissued, missing, dir + "/never-there"}, Aside: dir + "/aside"}
	back := action.Undo(a)[0]
	m.is(a, action.No)
	m.is(back, action.Yes)
	m.passes(a)
	m.must(os.WriteFile(reissued, []byte("new"), 0o600))
	m.is(a, action.Yes)
	m.passes(a)
	m.is(back, action.No)
	m.passes(back)
	m.is(back, action.Yes)
	wantContent(t, reissued, "new")
	wantContent(t, missing, "old")
	wantContent(t, filepath.Join(a.Aside, reissued), "old")
}
