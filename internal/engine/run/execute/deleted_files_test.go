package execute

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/host/node/nodetest"
)

func TestSaveOpenFilesAfterTheProcessHasExited(t *testing.T) {
	dir := t.TempDir()
	member := cluster.Member{Name: "m1", Host: "h", DataDir: filepath.Join(dir, "data")}
	h := testHost{t, Env{Host: "h", Config: cluster.Config{Members: []cluster.Member{member}}}}
	save := action.SaveOpenFiles{Member: "m1", PID: 1 << 30, Out: filepath.Join(dir, "last")}
	h.refuses(save, "the process has exited")
	h.is(save, action.No)
	save.Earlier = filepath.Dir(nodetest.Write(t, filepath.Join(dir, "first", "db"), "earlier"))
	for range 2 {
		_, err := saveOpenFiles{save}.do(t.Context(), h.env, nil)
		if got, _ := os.ReadFile(filepath.Join(save.Out, "db")); err != nil || string(got) != "earlier" {
			t.Errorf("got %q, %v; want the earlier copy", got, err)
		}
	}
	h.is(save, action.Yes)
}
