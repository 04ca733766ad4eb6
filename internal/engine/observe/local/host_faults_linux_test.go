package local

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/test/captured"
	"github.com/salvor-project/salvor/test/etcds"
	"github.com/salvor-project/salvor/test/wait"
)

// TestIntegrationRealFullRuntime fills the container runtime's file system, and starts no API server.
func TestIntegrationRealFullRuntime(t *testing.T) {
	t.Parallel()
	c := newControlPlane(t)
	c.manifest("kube-apiserver", "kube-apiserver", "--secure-port="+strconv.Itoa(c.port))
	dir := filepath.Join(c.root, "var/lib/containerd")
	if err := os.MkdirAll(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	if err := syscall.Mount("tmpfs", dir, "tmpfs", 0, "size=16m"); err != nil {
		t.Skipf("needs the right to mount: %v", err)
	}
	t.Cleanup(func() { _ = syscall.Unmount(dir, syscall.MNT_DETACH) })
	c.write("/var/lib/containerd/layer", make([]byte, 12<<20))
	c.waitForEtcd(func(m cluster.MemberFacts) bool { return m.Live.OK && m.Live.Value.Linearizable.Value })
	c.captureAs(captured.Fixture{Code: rules.NodeDiskFull, Cause: rules.NodeDiskFull, Also: []rules.Code{rules.APIDown}, Facts: c.clusterFacts("")})
}

// TestIntegrationRealAddress starts an etcd on an address that the host no longer has.
func TestIntegrationRealAddress(t *testing.T) {
	t.Parallel()
	c := newControlPlane(t)
	c.manifest("kube-apiserver", "kube-apiserver", "--secure-port="+strconv.Itoa(c.port))
	c.waitForEtcd(func(m cluster.MemberFacts) bool { return m.Live.OK && m.Live.Value.Linearizable.Value })
	c.kill("etcd")
	c.peer = "http://203.0.113.9:2380"
	c.run("etcd", "/var/log/etcd.log", etcds.Path(t, etcds.V3_7), "--data-dir="+filepath.Join(c.root, "var/lib/etcd"), "--listen-peer-urls="+c.peer)
	if err := c.procs["etcd"].Wait(); err == nil {
		t.Fatal("etcd started on an address that the host does not have")
	}
	delete(c.procs, "etcd")
	log, err := os.ReadFile(filepath.Join(c.root, "var/log/etcd.log"))
	if err != nil || !strings.Contains(string(log), "cannot assign requested address") {
		t.Fatalf("%v: %s", err, log)
	}
	c.capture(rules.AddressNotHere, rules.AddressNotHere)
}

// waitForEtcd waits until the observed member satisfies ok.
func (c *controlPlane) waitForEtcd(ok func(cluster.MemberFacts) bool) {
	c.t.Helper()
	var m cluster.MemberFacts
	for range wait.Attempts() {
		if m = c.clusterFacts("").Hosts[0].Members[0]; ok(m) {
			return
		}
	}
	c.t.Fatalf("the member is still %+v", m)
}
