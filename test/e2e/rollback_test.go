package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/test/wait"
)

// A rollback restores the previous state, including missing data dirs. A cleanup refuses a case
// whose cluster no longer passes verification, and otherwise leaves nothing behind.
func TestIntegrationRollbackAndCleanup(t *testing.T) {
	t.Parallel()
	l := labOf(t, 3)
	l.lose("m2", "m3")
	l.write()
	before := l.dataTree()
	l.salvor("recover", "--accept-loss", "unknown").want(t, 0)
	first := l.lastCase()
	l.salvor("rollback", first).want(t, 20, "--accept-loss unknown")
	l.kill(l.names()...) // a clean stop takes etcd many seconds
	l.salvor("rollback", first, "--accept-loss", "unknown").want(t, 0)
	l.wantOldFilesUnchanged(before)
	l.salvor("cleanup", first, "--yes").want(t, 13, "nothing was deleted")
	l.wantOldFilesUnchanged(before)

	l.salvor("recover", "--accept-loss", "unknown").want(t, 0)
	second := l.lastCase()
	l.compact("m1")
	l.salvor("verify", second).want(t, 0)
	l.salvor("cleanup", second, "--accept-loss", "unknown").want(t, 0)
	for _, dir := range []string{"m1", "m2", "m3"} {
		for path := range tree(t, filepath.Join(l.dir, dir)) {
			if strings.Contains(path, filepath.Base(second)) && !strings.Contains(path, "/state/") {
				t.Errorf("left behind: %s", path)
			}
		}
		left, err := filepath.Glob(filepath.Join(l.dir, dir, "state", "cases", filepath.Base(second), "image.db*"))
		must(t, err)
		if len(left) > 0 {
			t.Errorf("left behind: %v", left)
		}
	}
	l.wantAllData()
	l.salvor("rollback", second, "--accept-loss", "unknown").want(t, 1, "cannot be rolled back", "no longer exists")
	l.ready(l.names()...)
	l.wantAllData()
}

// compact does what kube-apiserver does every five minutes.
func (l *lab) compact(name string) {
	l.t.Helper()
	l.put(name, "later", 5)
	must(l.t, l.dial(name).Compact(wait.Context(l.t), l.status(name).Revision))
}

// On a healthy cluster, recover changes nothing and says so.
func TestIntegrationHealthy(t *testing.T) {
	t.Parallel()
	l := labOf(t, 1)
	l.write()
	l.start("m1")
	l.ready("m1")
	pid := l.pids("m1")
	l.salvor("recover", "--accept-loss", "unknown").want(t, 0, "nothing to recover")
	if now := l.pids("m1"); len(now) != 1 || now[0] != pid[0] {
		t.Errorf("the PID of m1 changed from %v to %v", pid, now)
	}
	if _, err := os.Stat(filepath.Join(l.lastCase(), "journal.jsonl")); err == nil {
		t.Error("recover started a run on a healthy cluster")
	}
}
