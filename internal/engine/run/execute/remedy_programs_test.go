package execute

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/host/node/nodetest"
	"github.com/salvor-project/salvor/test/systemd"
	"github.com/salvor-project/salvor/test/wait"
)

func TestIntegrationRestartNeedsTheRuntimeOnlyForPods(t *testing.T) {
	if !systemd.Inside(t) {
		return
	}
	systemd.Service(t, "kubelet", "ExecStart=/bin/sleep 300")
	m := newTestHost(t, cluster.Node{CRI: filepath.Join(t.TempDir(), "none.sock")})
	if result, err := m.try(action.RestartUnit{Unit: "kubelet"}, wait.StallLimit); result != nil || err != nil {
		t.Errorf("without pods: got %v, %v; want no remark", result, err)
	}
	if got, _ := m.do(action.RestartUnit{Unit: "kubelet", Pods: []string{"etcd"}}).(note); !strings.Contains(got.Note, "the pods were not restarted") {
		t.Errorf("with a pod: got %+v, want a remark about the runtime", got)
	}
}

// The plans that renew certificates or change the CA have these two steps. They know no path of kube-vip's manifest.
func TestIntegrationKubeVIPIsRestartedAndAwaited(t *testing.T) {
	if !systemd.Inside(t) {
		return
	}
	restart, await := action.RestartUnit{Unit: "kubelet", Pods: []string{"kube-vip"}}, action.AwaitProgram{Name: "kube-vip"}
	manifests := nodetest.Manifests(t, nil)
	// A unit stands for the container. The kubelet starts it, and the runtime stops it.
	systemd.Service(t, "container", "ExecStart="+strings.Join(nodetest.Program(t, "kube-vip"), " "))
	systemd.Service(t, "kubelet", "ExecStartPre=systemctl start --no-block container",
		"ExecStart="+strings.Join(nodetest.Program(t, "kubelet"), " ")+" --pod-manifest-path="+manifests)
	m := newTestHost(t, cluster.Node{})
	runtime := m.runtime(sandbox{name: "kube-system/kube-vip-cp-1", container: "kube-vip", static: true},
		sandbox{name: "kube-system/etcd-cp-1", container: "etcd", static: true})
	runtime.onStop = func() { _ = exec.Command("systemctl", "stop", "container").Run() } // the PID shows a failure
	pid := func() string { return m.shell("systemctl show --value -p MainPID container") }

	m.refuses(await, "no static pod runs kube-vip")
	nodetest.Write(t, filepath.Join(manifests, "vip.yaml"), `apiVersion: v1
kind: Pod
metadata: {name: kube-vip, namespace: kube-system}
spec: {hostNetwork: true, containers: [{name: kube-vip, image: "ghcr.io/kube-vip/kube-vip:v1.0.0", args: [manager]}]}`)
	m.shell("systemctl start kubelet container")
	old := pid()
	m.passes(restart)
	m.passes(await)
	m.same("stopped pods", runtime.stopped(), []string{"kube-system/kube-vip-cp-1"})
	if now := pid(); now == old || now == "0" {
		t.Errorf("got PID %s before the restart and %s after, want a new one", old, now)
	}
	m.shell("systemctl stop container")
	m.waits(await)
}
