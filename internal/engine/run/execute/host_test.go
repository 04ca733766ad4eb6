package execute

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/host/node"
	"github.com/salvor-project/salvor/internal/host/node/nodetest"
	"github.com/salvor-project/salvor/internal/host/transport"
	"github.com/salvor-project/salvor/test/ports"
	"github.com/salvor-project/salvor/test/systemd"
	"github.com/salvor-project/salvor/test/wait"
)

// testHost is one host on which actions run.
type testHost struct {
	*testing.T
	env Env
}

func newTestHost(t *testing.T, n cluster.Node, members ...cluster.Member) testHost {
	return testHost{t, Env{CaseDir: filepath.Join(t.TempDir(), "case"), Config: cluster.Config{Members: members, Kubernetes: cluster.ControlPlane{Nodes: []cluster.Node{n}}}}}
}

func ignoreProgress(transport.Progress) {}

func (m testHost) must(err error) {
	m.Helper()
	if err != nil {
		m.Fatal(err)
	}
}

func (m testHost) is(a action.Action, want action.State) any {
	m.Helper()
	got, result, err := mustExecutor(m, a).done(m.Context(), m.env)
	if got != want || err != nil {
		m.Fatalf("Done(%s %+v) = %s (%v), want %s", a.Kind(), a, got, err, want)
	}
	return result
}

func (m testHost) try(a action.Action, limit time.Duration) (any, error) {
	ctx, cancel := context.WithTimeout(m.Context(), limit)
	defer cancel()
	return mustExecutor(m, a).do(ctx, m.env, ignoreProgress)
}

// do runs an action, which must succeed and return a result for the journal.
func (m testHost) do(a action.Action) any {
	m.Helper()
	result, err := m.try(a, wait.StallLimit)
	if err != nil || result == nil {
		m.Fatalf("%s %+v: %v, %v", a.Kind(), a, result, err)
	}
	return result
}

// passes runs an action, which must succeed but need not return a result.
func (m testHost) passes(a action.Action) {
	m.Helper()
	if _, err := m.try(a, wait.StallLimit); err != nil {
		m.Fatalf("%s %+v: %v", a.Kind(), a, err)
	}
}

// counts runs an action and checks its progress reports.
func (m testHost) counts(a action.Action, want string) any {
	m.Helper()
	ctx := wait.Context(m)
	var reported []string
	result, err := mustExecutor(m, a).do(ctx, m.env, func(p transport.Progress) {
		reported = append(reported, fmt.Sprintf("%d/%d %s", p.Done, p.Total, p.Unit))
	})
	m.must(err)
	m.same("progress", strings.Join(reported, ", "), want)
	return result
}

func (m testHost) same(what string, got, want any) {
	m.Helper()
	if diff := cmp.Diff(want, got, cmpopts.EquateEmpty()); diff != "" {
		m.Fatalf("%s (-want +got):\n%s", what, diff)
	}
}

// shell runs a command that must succeed.
func (m testHost) shell(command string) string {
	m.Helper()
	out, err := exec.CommandContext(m.Context(), "sh", "-ec", command).CombinedOutput()
	if err != nil {
		m.Fatalf("%s: %v: %s", command, err, out)
	}
	return strings.TrimSpace(string(out))
}

// eventually waits for a condition.
func (m testHost) eventually(what string, holds func() bool) {
	m.Helper()
	wait.For(m, what, holds)
}

// listens returns a new listener on a reserved port.
func (m testHost) listens() net.Listener {
	m.Helper()
	l, err := net.Listen("tcp", m.closedPort())
	m.must(err)
	m.Cleanup(func() { _ = l.Close() })
	return l
}

// closedPort returns the address of a reserved port that refuses connections.
func (m testHost) closedPort() string { return fmt.Sprint("127.0.0.1:", ports.Free(m.T)) }

// once runs an action, and checks that it is not done before and done afterwards.
func (m testHost) once(a action.Action) any {
	m.Helper()
	m.is(a, action.No)
	defer m.is(a, action.Yes)
	return m.do(a)
}

func (m testHost) refuses(a action.Action, words string) {
	m.Helper()
	if _, err := m.try(a, wait.StallLimit); err == nil || !strings.Contains(err.Error(), words) {
		m.Fatalf("%s %+v: got %v, want an error with %q", a.Kind(), a, err, words)
	}
}

// waits checks that an action keeps retrying until it is interrupted.
func (m testHost) waits(a action.Action) {
	m.Helper()
	ctx, cancel := context.WithTimeout(m.Context(), 700*time.Millisecond)
	defer cancel()
	end, _ := ctx.Deadline()
	if result, err := mustExecutor(m, a).do(ctx, m.env, ignoreProgress); err == nil || time.Until(end) > 50*time.Millisecond {
		m.Fatalf("%s %+v did not wait: %+v, %v", a.Kind(), a, result, err)
	}
}

// waitsFor is like waits, and also checks the reason in the error. An action that is interrupted
// during its first attempt has no reason yet, so it is run again with more time.
func (m testHost) waitsFor(a action.Action, reason string) {
	m.Helper()
	for limit := 150 * time.Millisecond; ; limit += limit / 2 {
		begin := time.Now()
		result, err := m.try(a, limit)
		switch {
		case err == nil || time.Since(begin) < limit*9/10:
			m.Fatalf("%s %+v did not wait for %q: %+v, %v", a.Kind(), a, reason, result, err)
		case strings.Contains(err.Error(), reason):
			return
		case limit > wait.StallLimit/4:
			m.Fatalf("%s %+v: got %v, want it to wait with %q", a.Kind(), a, err, reason)
		}
	}
}

func (m testHost) becomesDone(a action.Action) {
	m.Helper()
	for range wait.Attempts() {
		if state, _, err := mustExecutor(m, a).done(m.Context(), m.env); state != action.No || err != nil {
			break
		}
	}
	m.is(a, action.Yes)
}

func TestIntegrationAComponentIsEnabledRestartedAndDisabled(t *testing.T) {
	if !systemd.Inside(t) {
		return
	}
	const role = cluster.RoleScheduler
	systemd.Service(t, "scheduler", "ExecStart="+strings.Join(nodetest.Program(t, string(role)), " "))
	m := newTestHost(t, cluster.Node{Scheduler: cluster.Component{Systemd: "scheduler"}})
	m.refuses(action.DisableComponent{Role: cluster.RoleAPIServer}, "has no kube-apiserver")
	m.is(action.EnableComponent{Role: role}, action.No)
	m.once(action.DisableComponent{Role: role})
	first := m.do(action.EnableComponent{Role: role}).(Running)
	if m.becomesDone(action.EnableComponent{Role: role}); time.Since(first.Since) < 4*time.Second {
		t.Error("a process that has only just started counts as running")
	}
	if next := m.do(action.RestartComponent{Role: role}).(Running); next.PID == first.PID || next.PID == 0 {
		t.Errorf("got PID %d before the restart and %d after, want a new one", first.PID, next.PID)
	}
}

func TestOnlyTheAPIServersManifestHasToExist(t *testing.T) {
	gone := cluster.Component{StaticPod: filepath.Join(nodetest.Manifests(t, nil), "gone.yaml")}
	m := newTestHost(t, cluster.Node{APIServer: gone, Scheduler: gone})
	m.do(action.EnableComponent{Role: cluster.RoleScheduler})
	m.refuses(action.EnableComponent{Role: cluster.RoleAPIServer}, "static pod manifest not found")
}

func TestIntegrationPutFilesStopsKubelet(t *testing.T) {
	if !systemd.Inside(t) {
		return
	}
	systemd.Service(t, "kubelet", "ExecStart=/bin/sleep 300")
	nodetest.KubeletHealth(t, func() int { return http.StatusOK })
	m := newTestHost(t, cluster.Node{})
	m.is(action.StartKubelet{}, action.No)
	for range 3 { // /proc rounds the start down by up to a second
		asked := time.Now()
		if p := m.do(action.RestartKubelet{}).(Running); p.PID == 0 || p.Since.Before(asked) {
			t.Errorf("got %+v, want a PID and a start after %s", p, asked)
		}
	}
	m.once(action.StopKubelet{})
	m.do(action.StartKubelet{})
	m.becomesDone(action.StartKubelet{})
	files, _ := putting(t)
	m.once(files)
	m.is(action.StopKubelet{}, action.Yes)
	m.once(action.Undo(files)[0])
}

func TestIntegrationMemberUnitIsCorrectedStartedAndDisabled(t *testing.T) {
	if !systemd.Inside(t) {
		return
	}
	e := oneEtcd(t)
	systemd.Service(t, "etcd", "ExecStart="+strings.Join(e.Run.Process.Command, " ")+" --force-new-cluster")
	e.Run = cluster.Supervisor{Systemd: "etcd"}
	m := newTestHost(t, cluster.Node{}, e)
	correct, start, stop := action.CorrectStartup{Member: e.Name}, action.StartMember{Member: e.Name}, action.StopMember{Member: e.Name}
	m.once(correct)
	m.once(start)
	for _, left := range []string{node.DisablePaths("etcd")[0], filepath.Join(node.RunUnits, "etcd.service.d", node.OnceConf)} {
		nodetest.Write(t, left, "")
		m.is(start, action.No)
		m.must(os.Remove(left))
	}
	if m.once(stop).(action.Stopped).Idle {
		t.Error("Idle = true for a running member, so a rollback would not start it")
	}
	if !m.once(action.StopMember{Member: e.Name, Enabled: true}).(action.Stopped).Idle {
		t.Error("Idle = false for a stopped member, so a rollback would start it")
	}
	m.is(stop, action.No)
	back := action.CorrectStartup{Member: e.Name, Original: "case"}
	m.is(back, action.No)
	m.do(back)
	m.is(correct, action.No)
}

func TestStaticPodIsStoppedByMovingManifest(t *testing.T) {
	t.Parallel()
	dir := nodetest.Manifests(t, map[string]string{"etcd.yaml": nodetest.Etcd})
	e := cluster.Member{Name: "m1", DataDir: t.TempDir(), Run: cluster.Supervisor{StaticPod: filepath.Join(dir, "etcd.yaml")}}
	newTestHost(t, cluster.Node{CRI: dir + ".sock"}, e).once(action.StopMember{Member: "m1"})
	for unit, want := range map[string]bool{"active": true, "activating": true, "failed": false} {
		if isRunning(cluster.ProcessFacts{Unit: unit}) != want {
			t.Errorf("isRunning for a unit that is %s: want %v", unit, want)
		}
	}
}
