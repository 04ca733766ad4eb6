package failures

import (
	"errors"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/etcd"
)

// Another etcd takes a member's ports. It has the member's flags and IDs, but its own data dir.
func TestIntegrationOtherEtcdOnMembersPorts(t *testing.T) {
	t.Parallel()
	l := newLabOf(t, 1)
	l.put("m1", 3)
	l.kill("m1")
	m := l.member("m1")
	other := exec.CommandContext(t.Context(), m.Run.Process.Command[0], l.flags("m1", "--data-dir="+t.TempDir())...)
	l.must(other.Start())
	l.await("m1")
	if d := l.wantFinding(rules.PortInUse); d.Scenario != diagnose.Blocked || d.Level.Data != diagnose.D0 {
		t.Errorf("got %s %s, want a blocked cluster with intact data", d.Scenario, d.Level)
	}
	if _, err := etcd.DialMember(t.Context(), m, cluster.TLS{}); cluster.ReasonOf(err) != cluster.ReasonOtherEtcd {
		t.Errorf("DialMember() = %v, want a refusal", err)
	}
	l.start("m1")
	l.awaitExit("m1")
	l.must(other.Process.Kill())
	_ = other.Wait()
	l.wantFinding(rules.MemberStopped, rules.PortInUse, rules.StartFailed)
}

func TestIntegrationLockedDB(t *testing.T) {
	t.Parallel()
	l := newLabOf(t, 1)
	l.kill("m1")
	db, err := os.Open(l.member("m1").DB())
	l.must(err)
	l.must(syscall.Flock(int(db.Fd()), syscall.LOCK_EX))
	holder := exec.CommandContext(t.Context(), "sleep", "600")
	holder.ExtraFiles = []*os.File{db}
	l.must(errors.Join(holder.Start(), db.Close()))
	t.Cleanup(func() { _ = holder.Wait() })
	if d := l.wantFinding(rules.DBLocked); d.Scenario != diagnose.Blocked || !strings.Contains(d.Summary.String(), "(sleep)") {
		t.Errorf("got %s: %s; want a cluster that sleep blocks", d.Scenario, d.Summary)
	}
}

func TestIntegrationUnknownStartFailure(t *testing.T) {
	t.Parallel()
	l := newLabOf(t, 1)
	l.kill("m1")
	l.startAsConfigured("m1", "--auth-token=nonsense")
	l.awaitExit("m1")
	l.wantFinding(rules.StartFailed)
	if _, err := l.planFrom(""); !errors.Is(err, plan.ErrRefused) || !strings.Contains(err.Error(), "invalid auth options") {
		t.Errorf("got %v, want a refusal that quotes etcd", err)
	}
}

func TestIntegrationDBDeletedWhileRunning(t *testing.T) {
	t.Parallel()
	l := newLabOf(t, 1)
	l.must(os.Remove(l.member("m1").DB()))
	if d := l.wantFinding(rules.FilesDeleted); d.Next != "salvor recover" {
		t.Errorf("got the next command %q, want salvor recover", d.Next)
	}
}
