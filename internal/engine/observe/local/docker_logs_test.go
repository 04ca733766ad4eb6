package local

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// TestLogsUnderCRIDockerd reads a pod log that is a link to Docker's log file, in which each of etcd's
// JSON lines is wrapped in another JSON object.
func TestLogsUnderCRIDockerd(t *testing.T) {
	m := newFakeHost(t, newCA(t))
	docker := filepath.Join(m.root, "var/lib/docker/containers/1/1-json.log")
	m.write("/var/lib/docker/containers/1/1-json.log", []byte(
		`{"log":"{\"level\":\"info\",\"ts\":\"2026-01-02T03:04:05Z\",\"msg\":\"defragmenting\"}\n","stream":"stderr","time":"2026-01-02T03:04:05.1Z"}`+"\n"+
			`{"log":"{\"level\":\"fatal\",\"ts\":\"2026-01-02T03:04:06Z\",\"msg\":\"failed to start\"}\n","stream":"stderr","time":"2026-01-02T03:04:06.1Z"}`+"\n"))
	dir := filepath.Join(m.root, "var/log/pods/kube-system_etcd-cp-1_u/etcd")
	if err := os.MkdirAll(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(docker, filepath.Join(dir, "0.log")); err != nil {
		t.Fatal(err)
	}
	logs := m.scanPodLogs()
	if len(logs) != 1 || len(logs[0].Signs.Value) != 1 || logs[0].Signs.Value[0].Cause != cluster.CauseDefragBegun || logs[0].Fatal == "" || logs[0].Newest.Second() != 6 {
		t.Errorf("%+v", logs)
	}
	for socket, want := range map[string][2]string{
		"/run/cri-dockerd.sock": {"cri-docker", "cri-dockerd"}, "/var/run/dockershim.sock": {"docker", "dockerd"},
		"/run/containerd/containerd.sock": {"containerd", "containerd"}, "/var/run/crio/crio.sock": {"crio", "crio"},
	} {
		if unit := runtimeUnitOf(socket); unit != want[0] || processOf(unit) != want[1] {
			t.Errorf("%s: %s, %s", socket, unit, processOf(unit))
		}
	}
}

// TestNeedsCRI checks that leftovers of an old dockershim do not determine the result.
func TestNeedsCRI(t *testing.T) {
	for _, c := range []struct {
		left, flags string
		needs       bool
	}{
		{"/var/lib/dockershim/sandbox", "--pod-infra-container-image=pause", true},
		{"/var/lib/dockershim/sandbox", "--network-plugin=cni --container-runtime=remote", true},
		{"/var/lib/dockershim/sandbox", "--network-plugin=cni", false},
		{"/var/run/dockershim.sock", "--v=2", false},
		{"/var/run/dockershim.sock", "--container-runtime-endpoint=unix:///run/containerd/containerd.sock", true},
	} {
		m := localHost{root: t.TempDir(), host: "cp-1"}
		for path, text := range map[string]string{c.left: "", "/var/lib/kubelet/kubeadm-flags.env": `KUBELET_KUBEADM_ARGS="` + c.flags + `"`} {
			if err := errors.Join(os.MkdirAll(filepath.Dir(m.underRoot(path)), 0o700), os.WriteFile(m.underRoot(path), []byte(text), 0o600)); err != nil {
				t.Fatal(err)
			}
		}
		if got := m.needsCRI(); got != c.needs {
			t.Errorf("%s beside a kubelet with %s: needs CRI %v, want %v", c.left, c.flags, got, c.needs)
		}
	}
}
