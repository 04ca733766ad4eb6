package operate

import (
	"fmt"
	"net/http"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/host/cri"
	"github.com/salvor-project/salvor/internal/host/node"
	"github.com/salvor-project/salvor/internal/host/node/nodetest"
	"github.com/salvor-project/salvor/test/systemd"
	"github.com/salvor-project/salvor/test/wait"
)

func TestIntegrationAwaitKubelet(t *testing.T) {
	if !systemd.Inside(t) {
		return
	}
	n := cluster.Node{}
	wantError(t, StartKubelet(t.Context(), n), "as not-found")
	wantError(t, StopKubelet(t.Context(), n), "stop kubelet")
	systemd.Service(t, "kubelet", "ExecStart=/bin/sleep 300")
	must(t, nudgeKubelet(t.Context(), n))
	if p, err := AwaitKubelet(within(t, time.Second), n, 0); err == nil && time.Since(p.Since) < kubeletUptimeWithoutHealthz {
		t.Fatal("a new kubelet without a health endpoint counts as healthy")
	}
	var asked atomic.Int32
	nodetest.KubeletHealth(t, func() int {
		if asked.Add(1) < 3 {
			return http.StatusInternalServerError
		}
		return http.StatusOK
	})
	p, err := AwaitKubelet(t.Context(), n, 0)
	if err != nil || !p.Running || asked.Load() < 3 {
		t.Fatalf("got %+v after %d health checks, %v; want it running after at least 3", p, asked.Load(), err)
	}
	if _, err := AwaitKubelet(within(t, time.Second), n, p.PID); err == nil {
		t.Error("the kubelet that is to be replaced counts as the new one")
	}
	must(t, nudgeKubelet(t.Context(), n))
	if now, err := AwaitKubelet(t.Context(), n, 0); err != nil || now.PID != p.PID && time.Since(p.Since) < kubeletMinUptime {
		t.Fatalf("a new kubelet was restarted: %+v, %v", now, err)
	}
	if must(t, StopKubelet(t.Context(), n)); node.Alive(p) {
		t.Error("the kubelet is still running")
	}
}

// podMember returns a member whose manifest is disabled. The stopped kubelet unit runs script, in
// which $manifest is the manifest's path and $etcd is its command.
func podMember(t *testing.T, script string) node.Component {
	t.Helper()
	m := nodetest.Member(t, filepath.Join(t.TempDir(), "m1"))
	dir := nodetest.Manifests(t, map[string]string{"etcd.yaml": nodetest.Etcd})
	m.Run.StaticPod = filepath.Join(dir, "etcd.yaml")
	script = fmt.Sprintf("manifest=%s etcd=%q\n%s", m.Run.StaticPod, strings.Join(m.Run.Process.Command, " "), script)
	systemd.Service(t, "kubelet", "ExecStart=/bin/sh "+nodetest.Write(t, dir+".sh", script))
	c := node.OfMember(m, cluster.Node{Host: "cp-1", CRI: dir + ".sock"})
	_, err := disableManifest(c)
	must(t, err)
	return c
}

func TestIntegrationAStaticPodIsAwaitedUntilItsPortAccepts(t *testing.T) {
	if !systemd.Inside(t) {
		return
	}
	c := podMember(t, "test -e $manifest && $etcd")
	p, err := Enable(wait.Context(t), c, Override{})
	if err != nil || !node.Alive(p) || time.Since(p.Since) < startStableTime {
		t.Fatalf("Enable = %+v, %v; want a process that has been running for a second", p, err)
	}
	c.Member.ClientURLs = []string{"http://127.0.0.1:1"}
	_, err = awaitPod(within(t, 300*time.Millisecond), c, cri.Pod{})
	wantError(t, err, "did not respond within")
	c.Member = &cluster.Member{DataDir: t.TempDir()}
	_, err = awaitPod(within(t, 0), c, cri.Pod{})
	wantError(t, err, "the container runtime does not respond")
}

func TestIntegrationEnableRestartsExitedKubelet(t *testing.T) {
	if !systemd.Inside(t) {
		return
	}
	c := podMember(t, "mkdir /run/once || $etcd")
	begin := time.Now()
	p, err := Enable(wait.Context(t), c, Override{})
	if err != nil || !p.Running || time.Since(begin) < manifestPickupTimeout {
		t.Errorf("Enable = %+v after %s, %v; want it running after the pickup timeout", p, time.Since(begin), err)
	}
}

func TestIntegrationEnableFailsForCrashLoop(t *testing.T) {
	if !systemd.Inside(t) {
		return
	}
	c := podMember(t, "while :; do $etcd & sleep 0.5; kill $!; wait; done")
	c.Member.ClientURLs = []string{"http://127.0.0.1:1"}
	_, err := Enable(wait.Context(t), c, Override{})
	wantError(t, err, "keeps crashing")
}

func TestIntegrationEnableFailsEarlyOnFatalDataError(t *testing.T) {
	if !systemd.Inside(t) {
		return
	}
	c := podMember(t, "$etcd & sleep 1; kill $!; exec sleep 60")
	c.Member.ClientURLs = []string{"http://127.0.0.1:1"}
	must(t, syscall.Mount("none", "/var/log", "tmpfs", 0, ""))
	nodetest.Write(t, "/var/log/pods/kube-system_etcd-cp-1_0/etcd/1.log",
		`2026-01-01T00:00:00Z stderr F {"level":"fatal","msg":"discovery failed","error":"96bd2d8a2865fd42 found data inconsistency with peers"}`+"\n")
	must(t, StartKubelet(wait.Context(t), c.Node))
	_, err := awaitPod(wait.Context(t), c, cri.Pod{Namespace: "kube-system", Name: "etcd-cp-1"})
	wantError(t, err, "the process exited: discovery failed")
}

// Without a container runtime, only the command line identifies the pod's process.
func TestOnlyTheProcessOfTheManifestIsKilled(t *testing.T) {
	t.Parallel()
	name := fmt.Sprint("component-", time.Now().UnixNano())
	command := nodetest.Program(t, name)
	cmd := exec.CommandContext(t.Context(), command[0], command[1:]...)
	out, err := cmd.StdoutPipe()
	must(t, err)
	must(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() })
	_, err = out.Read(make([]byte, 1))
	must(t, err)
	for _, more := range []string{", --another", ""} {
		dir := nodetest.Manifests(t, map[string]string{"pod.yaml": "{apiVersion: v1, kind: Pod, metadata: {name: p}, spec: {containers: [{name: c, image: i, command: [" +
			strings.Join(command, ", ") + more + "]}]}}"})
		c := node.Component{Program: name, Run: cluster.Component{StaticPod: filepath.Join(dir, "pod.yaml")}, Node: cluster.Node{CRI: dir + ".sock"}}
		err := stopStaticPod(t.Context(), c, cri.Pod{}, gracePeriod(c))
		if p, _ := c.Process(); p.Running != (more != "") || p.Running != (err != nil) {
			t.Fatalf("with %q added to the manifest: running: %v, %v", more, p.Running, err)
		}
	}
}

func TestMemberHasLongerGracePeriod(t *testing.T) {
	if member, other := gracePeriod(node.Component{Member: &cluster.Member{}}), gracePeriod(node.Component{}); member <= other {
		t.Errorf("got a grace period of %s for a member and %s for others, want the first longer", member, other)
	}
}
