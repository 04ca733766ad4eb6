package e2e

import (
	"os"
	"path/filepath"
	"testing"
)

// Files are deleted under all running members. Every write survives the recovery and a restart.
func TestIntegrationFilesDeletedWhileRunning(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name, files, approval string
		members               int
	}{
		{"db", "snap/db", "--yes", 3},
		{"WAL", "wal/*", "--accept-loss=unknown", 1},
		{"all", "*/*", "--accept-loss=unknown", 3},
	} {
		t.Run(c.name, func(t *testing.T) {
			l := labOf(t, c.members)
			l.write()
			l.start(l.names()...)
			l.ready(l.names()...)
			for _, n := range l.nodes {
				files, err := filepath.Glob(filepath.Join(n.dataDir, "member", c.files))
				must(t, err)
				for _, file := range files {
					must(t, os.Remove(file))
				}
			}
			l.put("m1", "after", 5)
			l.salvor("recover", c.approval).want(t, 0, "Do not restart it")
			l.kill(l.names()...)
			l.start(l.names()...)
			l.ready(l.names()...)
			l.wantAllData()
			if !l.has("m1", "after", 4) {
				t.Error("the writes after the deletion are lost")
			}
		})
	}
}
