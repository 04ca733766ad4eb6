package failures

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
	"github.com/salvor-project/salvor/test/etcds"
	"github.com/salvor-project/salvor/test/wait"
)

// newLabOf returns a running cluster of fewer than three members.
func newLabOf(t *testing.T, members int) *lab {
	t.Helper()
	l := newLab(t)
	l.cfg.Hosts, l.cfg.Members = l.cfg.Hosts[:members], l.cfg.Members[:members]
	return l.up()
}

// Without --data-dir, etcdutl restores into default.etcd, and etcd starts empty beside that.
func TestIntegrationRestoredIntoASubdirectory(t *testing.T) {
	t.Parallel()
	l := newLabOf(t, 1)
	l.put("m1", 20)
	snapshot, dataDir := l.saveSnapshot("s.db", 0), l.member("m1").DataDir
	l.kill("m1")
	l.must(os.RemoveAll(filepath.Join(dataDir, "member")))
	restore := exec.Command(etcds.Program(t, etcds.V3_7, "etcdutl"), "snapshot", "restore", snapshot)
	restore.Dir = dataDir
	l.must(restore.Run())

	want := selection.RestoreCommand("copy:m1:" + filepath.Join(dataDir, "default.etcd"))
	if d := l.up().diagnose(); d.Next != want {
		t.Errorf("scenario %s, next %q; want %q", d.Scenario, d.Next, want)
	}
}

func TestIntegrationOneOfTwoMembersIsGone(t *testing.T) {
	t.Parallel()
	l := newLabOf(t, 2)
	l.put("m1", 3)
	l.kill("m2")
	l.down = map[string]error{"m2": errors.New("connection refused")}
	wait.Until(t, "the advice to give m2 up", func() error {
		if advice := fmt.Sprint(l.diagnose().Allowed); !strings.Contains(advice, "--gone m2") {
			return errors.New(advice)
		}
		return nil
	})
	l.cfg.Hosts[1].Gone = true
	if p, err := l.planFrom(""); err != nil || p.Source.ID != "survivor:m1" {
		t.Errorf("the plan is from %q, want survivor:m1; error: %v", p.Source.ID, err)
	}
}
