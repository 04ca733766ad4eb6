package local

import (
	"context"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
)

// TestCustomCertificatesDir checks that an expired certificate is found in whichever host directory the
// control plane's configuration names for its CA, because kubeadm's certificatesDir can be anywhere.
func TestCustomCertificatesDir(t *testing.T) {
	for name, tell := range map[string]func(m fakeHost){
		"named by the kubelet's configuration": func(m fakeHost) {
			m.write("/var/lib/kubelet/config.yaml", []byte("authentication:\n  x509:\n    clientCAFile: /srv/pki/ca.crt\n"))
		},
		"named by the API server's manifest, mounted elsewhere": func(m fakeHost) {
			m.write("/etc/kubernetes/manifests/kube-apiserver.yaml", []byte(`apiVersion: v1
kind: Pod
metadata: {name: kube-apiserver, namespace: kube-system}
spec:
  containers:
  - image: kube-apiserver:v1.34.2
    command: [kube-apiserver, --client-ca-file=/certs/ca.crt]
    volumeMounts: [{name: certs, mountPath: /certs}]
  volumes: [{name: certs, hostPath: {path: /srv/pki}}]
`))
		},
	} {
		t.Run(name, func(t *testing.T) {
			m := newFakeHost(t, newCA(t))
			m.write("/srv/beside", nil)
			m.rename("/etc/kubernetes/pki", "/srv/pki")
			old := m.issue("x", time.Now().Add(-2*time.Hour), time.Now().Add(-time.Hour))
			m.write("/srv/pki/apiserver-etcd-client.crt", old.Cert)
			m.write("/srv/pki/apiserver-etcd-client.key", old.Key)
			tell(m)
			if k := m.observeNode(context.Background()).Kubernetes.Value; len(k.Certs) != 14 || len(k.Identity) < 5 {
				t.Errorf("read %d certificates and %d fingerprints, want 14 and at least 5", len(k.Certs), len(k.Identity))
			}
			if found := diagnosed(m); found[rules.APIEtcdClientExpired].Code == "" {
				t.Errorf("the expired certificate is not found: %v", found)
			}
		})
	}
}
