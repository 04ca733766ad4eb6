package execute

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/host/node/nodetest"
	"github.com/salvor-project/salvor/test/etcds"
	"github.com/salvor-project/salvor/test/systemd"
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

func TestIntegrationDeletedDBIsRewrittenOnlyWithSpaceToSpare(t *testing.T) {
	etcds.Path(t, etcds.V3_7) // a skip in the child process would not be reported
	if !systemd.Inside(t) {
		return
	}
	disk := t.TempDir()
	testHost{T: t}.shell("mount -t tmpfs -o size=300m tmpfs " + disk) // the WAL takes 128 MB of it
	t.Cleanup(func() { _ = exec.Command("umount", "--lazy", disk).Run() })
	t.Run("on a small disk", func(t *testing.T) {
		t.Setenv("GOTMPDIR", disk)
		m, rewrite := serving(t), action.RewriteDB{Member: "m1"}
		m.must(os.Remove(m.env.Config.Members[0].DB()))
		m.refuses(rewrite, "free up space")
		m.shell("mount -o remount,size=1g " + disk)
		m.once(rewrite)
	})
}
