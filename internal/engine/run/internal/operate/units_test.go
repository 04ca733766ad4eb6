package operate

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/host/node"
	"github.com/salvor-project/salvor/internal/host/node/nodetest"
	"github.com/salvor-project/salvor/test/systemd"
	"github.com/salvor-project/salvor/test/wait"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// wantError checks that err contains words.
func wantError(t *testing.T, err error, words string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), words) {
		t.Fatalf("got %v, want an error with %q", err, words)
	}
}

// within returns a context for a call that is expected to time out.
func within(t *testing.T, d time.Duration) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), d)
	t.Cleanup(cancel)
	return ctx
}

// unitMember returns a member that runs as the unit etcd, with extra flags and unit lines.
func unitMember(t *testing.T, flags string, lines ...string) cluster.Member {
	t.Helper()
	m := nodetest.Member(t, filepath.Join(t.TempDir(), "m1"))
	command := append(nodetest.Program(t, "etcd")[:1], m.Run.Process.Command[1:]...)
	systemd.Service(t, "etcd", append(lines, "ExecStart="+strings.Join(command, " ")+" "+flags)...)
	m.Run = cluster.Supervisor{Systemd: "etcd"}
	return m
}

func TestIntegrationAUnitJoinsOnceAndIsKilledIfItDoesNotStop(t *testing.T) {
	if !systemd.Inside(t) {
		return
	}
	m := unitMember(t, "--stubborn=yes --initial-cluster=old=http://a", "TimeoutStopSec=infinity")
	begin := time.Now()
	p, err := Start(t.Context(), m, Override{InitialCluster: "new=http://b"})
	if err != nil || !strings.Contains(strings.Join(p.Command, " "), "new=http://b") || !node.Accepts(t.Context(), m) || time.Since(begin) < startStableTime {
		t.Fatalf("started %+v, %v", p, err)
	}
	u, err := node.ShowUnit(t.Context(), "etcd")
	if err != nil || len(u.DropIns) > 0 {
		t.Fatalf("the override was not removed: %v, %v", u.DropIns, err)
	}
	begin = time.Now()
	must(t, stopUnit(t.Context(), u.Name, time.Second, false))
	if took := time.Since(begin); node.Alive(p) || took < time.Second {
		t.Errorf("after %s it is alive: %v; want it killed after a second", took, node.Alive(p))
	}
}

func TestIntegrationAUnitThatCannotStartSaysWhy(t *testing.T) {
	if !systemd.Inside(t) {
		return
	}
	m := unitMember(t, "")
	c := node.Component{Name: i18n.Verbatim("test"), Program: "none", Run: cluster.Component{Systemd: "etcd"}}
	for state, unit := range map[string]string{
		"is failed":     "ExecStart=/bin/false",
		"is activating": "ExecStart=/bin/false\nRestart=always\nRestartSec=1h",
	} {
		systemd.Service(t, "etcd", unit)
		_, err := Start(t.Context(), m, Override{})
		wantError(t, err, state+" (")
		_, err = Enable(wait.Context(t), c, Override{})
		wantError(t, err, state+" (")
		must(t, stopUnit(t.Context(), "etcd", time.Second, false))
	}
	systemd.Service(t, "etcd", "ExecStart=/bin/true")
	begin := time.Now()
	_, err := Start(t.Context(), m, Override{})
	if wantError(t, err, "is inactive"); time.Since(begin) < startStableTime {
		t.Error("Start failed before systemd had time to start the unit")
	}
	m.Run.Systemd = "absent"
	_, err = Start(t.Context(), m, Override{})
	wantError(t, err, "as not-found")
	wantError(t, systemctl(t.Context(), "start", "absent"), "absent.service")
}

func TestIntegrationAUnitIsNotStartedUntilItsPortAccepts(t *testing.T) {
	if !systemd.Inside(t) {
		return
	}
	m := unitMember(t, "")
	must(t, systemctl(t.Context(), "start", "etcd"))
	m.ClientURLs = []string{"http://127.0.0.1:1"}
	if p, err := Start(within(t, 2*startStableTime), m, Override{}); err == nil {
		t.Errorf("it counts as started: %+v", p)
	}
}

func TestIntegrationAComponentsUnitIsDisabledAndEnabled(t *testing.T) {
	if !systemd.Inside(t) {
		return
	}
	systemd.Service(t, "scheduler", "ExecStart="+strings.Join(nodetest.Program(t, "kube-scheduler"), " "))
	c := node.OfNode(cluster.Node{Scheduler: cluster.Component{Systemd: "scheduler"}}, cluster.RoleScheduler)
	must(t, disableUnit(t.Context(), "scheduler"))
	p, err := Enable(wait.Context(t), c, Override{})
	if err != nil || !node.Alive(p) || time.Since(p.Since) < startStableTime {
		t.Fatalf("enabled %+v, %v", p, err)
	}
	begin := time.Now()
	must(t, Disable(t.Context(), c))
	if time.Since(begin) < disableStableTime || node.Alive(p) || systemctl(t.Context(), "start", "scheduler") == nil {
		t.Error("Disable returned too early, the process is still running, or the unit can be started")
	}
}

func TestIntegrationUnitFileEditsAreReloaded(t *testing.T) {
	if !systemd.Inside(t) {
		return
	}
	env := nodetest.Write(t, filepath.Join(t.TempDir(), "etcd.env"), "ETCD_INITIAL_CLUSTER=old=http://a\n")
	m := unitMember(t, "--force-new-cluster", "EnvironmentFile=-"+env+".absent", "EnvironmentFile="+env)
	// systemd rereads an inactive unit on every query, so start it first.
	must(t, systemctl(t.Context(), "start", "etcd"))
	forced := func() bool {
		u, err := node.ShowUnit(t.Context(), "etcd")
		must(t, err)
		argv, err := u.Argv()
		must(t, err)
		return slices.Contains(argv, "--force-new-cluster")
	}
	if files, err := RemoveForce(t.Context(), m, "case"); err != nil || len(files) != 1 || forced() {
		t.Errorf("removed from %v, %v; still forced: %v", files, err, forced())
	}
	if files, err := RestoreFiles(t.Context(), m, "case"); err != nil || len(files) != 1 || !forced() {
		t.Errorf("restored %v, %v; forced again: %v", files, err, forced())
	}
	if files, err := PersistInitialCluster(t.Context(), m, Override{Case: "case"}); err != nil || files != nil {
		t.Errorf("without a new list: changed %v, %v", files, err)
	}
	files, err := PersistInitialCluster(t.Context(), m, Override{Case: "case", InitialCluster: "new=http://b"})
	if b, _ := os.ReadFile(env); err != nil || !slices.Equal(files, []string{env}) || !strings.Contains(string(b), "new=http://b") {
		t.Errorf("changed %v to %q, %v", files, b, err)
	}
}

func TestIntegrationAUnitIsNotStoppedWhileItCleansUp(t *testing.T) {
	if !systemd.Inside(t) {
		return
	}
	systemd.Service(t, "kubelet", "ExecStart=/bin/sleep 300", `ExecStopPost=/bin/sh -c "sleep 1; touch /run/clean"`)
	must(t, systemctl(t.Context(), "start", "kubelet"))
	if must(t, StopKubelet(t.Context(), cluster.Node{})); !exists("/run/clean") {
		t.Error("the unit was killed immediately, or not waited for")
	}
}

// The data dir is the unit's working directory, and its user lacks the permission to create it.
func TestIntegrationUnitJoinsWithoutDataDir(t *testing.T) {
	if !systemd.Inside(t) {
		return
	}
	dir := openDir(t)
	m := nodetest.Member(t, filepath.Join(dir, "m1"))
	command := append([]string{copyBinary(t, m.Run.Process.Command[0], dir)}, m.Run.Process.Command[1:]...)
	systemd.Service(t, "etcd", "User=nobody", "WorkingDirectory="+m.DataDir, "ExecStart="+strings.Join(command, " "))
	m.Run = cluster.Supervisor{Systemd: "etcd"}
	if _, err := Start(t.Context(), m, Override{InitialCluster: "new=http://b"}); err != nil {
		t.Error(err)
	}
}

func TestIntegrationAServerThatIsAChildOfItsUnitIsStopped(t *testing.T) {
	if !systemd.Inside(t) {
		return
	}
	m := nodetest.Member(t, filepath.Join(t.TempDir(), "m1"))
	command := strings.Join(append(nodetest.Program(t, "etcd")[:1], m.Run.Process.Command[1:]...), " ")
	systemd.Service(t, "server", "KillMode=process", "ExecStart=/bin/sh -c '"+command+" -t=swordfish & wait'")
	m.Run = cluster.Supervisor{Systemd: "server", Distribution: cluster.K3s}
	p, err := Start(t.Context(), m, Override{})
	must(t, err)
	if found, err := node.Find(t.Context(), m); err != nil || len(found.Command) != 1 {
		t.Errorf("found %q, %v; want the program without its arguments", found.Command, err)
	}
	if must(t, Stop(t.Context(), m)); node.Alive(p) {
		t.Error("the server is still running")
	}
}
