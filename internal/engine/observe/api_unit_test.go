package observe

import (
	"os"
	"path/filepath"
	"testing"
)

// TestEncryptionOfAnAPIServerThatIsAUnit: without a manifest nothing is known of its
// flags, and "no encryption" would be a guess. A worker has no API server to ask of.
func TestEncryptionOfAnAPIServerThatIsAUnit(t *testing.T) {
	m := newMaster(t, authority(t))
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
		t.Errorf("as a unit that does not run: %+v", e)
	}
}
