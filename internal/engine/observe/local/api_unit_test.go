package local

import (
	"os"
	"path/filepath"
	"testing"
)

// TestEncryptionOfStoppedAPIServerUnitIsUnknown checks that "no encryption" is not assumed when the API
// server's flags are unknown. A worker, which has no API server, is not affected.
func TestEncryptionOfStoppedAPIServerUnitIsUnknown(t *testing.T) {
	m := newFakeHost(t, newCA(t))
	if e := m.facts().Node.Kubernetes.Value.Encrypt; !e.OK || len(e.Value.Keys) == 0 {
		t.Fatalf("with a manifest: %+v", e)
	}
	if err := os.Remove(filepath.Join(m.root, "etc/kubernetes/manifests/kube-apiserver.yaml")); err != nil {
		t.Fatal(err)
	}
	if e := m.facts().Node.Kubernetes.Value.Encrypt; !e.OK || !e.Value.Identity {
		t.Errorf("a worker: %+v", e)
	}
	m.write("/etc/systemd/system/kube-apiserver.service", []byte("[Service]\nExecStart=/usr/local/bin/kube-apiserver $ARGS\n"))
	if e := m.facts().Node.Kubernetes.Value.Encrypt; e.OK || e.Why == "" {
		t.Errorf("stopped unit: got %+v, want unknown with a reason", e)
	}
}
