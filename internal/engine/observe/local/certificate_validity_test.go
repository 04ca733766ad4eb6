package local

import (
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/etcd"
	"github.com/salvor-project/salvor/test/etcds"
	"github.com/salvor-project/salvor/test/ports"
	"github.com/salvor-project/salvor/test/wait"
)

// kubeadm's configuration is read from a running etcd, and from the data dir of a stopped one.
func TestIntegrationStoredValidity(t *testing.T) {
	t.Parallel()
	url, dir := "http://127.0.0.1:"+strconv.Itoa(ports.Free(t)), filepath.Join(t.TempDir(), "data")
	cmd := exec.Command(etcds.Path(t, etcds.V3_7), "--data-dir="+dir, "--listen-client-urls="+url, "--advertise-client-urls="+url,
		"--listen-peer-urls=http://127.0.0.1:"+strconv.Itoa(ports.Free(t)))
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Process.Kill(); _ = cmd.Wait() })
	cfg := cluster.Config{Members: []cluster.Member{{Name: "m1", Host: "h", DataDir: dir, ClientURLs: []string{url}}}}
	c, err := etcd.Dial(t.Context(), []string{url}, cluster.TLS{})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	for last := range wait.Attempts() {
		if err = c.Put(t.Context(), "/registry"+kubeadmConfig, "k8s\x00\n\x02v1\x12ConfigMap\x00apiServer: {}\ncertificateValidityPeriod: 2160h0m0s\nclusterName: x\n"); err == nil {
			break
		} else if last {
			t.Fatal(err)
		}
	}
	if got := CertificateValidity(t.Context(), cfg, "h"); !got.OK || time.Duration(got.Value) != 90*24*time.Hour {
		t.Errorf("running: got %+v, want 90 days", got)
	}
	// In a real cluster the key has long been in the db. A clean shutdown flushes it there.
	if err := cmd.Process.Signal(os.Interrupt); err != nil {
		t.Fatal(err)
	}
	_ = cmd.Wait()
	if got := CertificateValidity(t.Context(), cfg, "h"); !got.OK || time.Duration(got.Value) != 90*24*time.Hour {
		t.Errorf("stopped: got %+v, want 90 days", got)
	}
	if got := CertificateValidity(t.Context(), cfg, "elsewhere"); got.OK {
		t.Errorf("on a host without a member: got %+v, want unknown", got)
	}
}
