package bundle_test

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/salvor-project/salvor/internal/vault/bundle"
)

// customCertsDir returns a kubeadm control plane whose certificatesDir is /srv/pki. No flag refers
// to etcd/ca.key or front-proxy-ca.key.
func customCertsDir(t *testing.T) *plane {
	p := newPlane(t)
	for _, dir := range []string{"/etc/kubernetes/pki", "/srv/keys"} {
		if err := os.RemoveAll(filepath.Join(p.root, dir)); err != nil {
			t.Fatal(err)
		}
	}
	p.authority("/srv/pki/ca", "kubernetes")
	p.authority("/srv/pki/etcd/ca", "etcd-ca")
	p.authority("/srv/pki/front-proxy-ca", "front-proxy-ca")
	p.write("/srv/pki/README", []byte("not a key"))
	p.write("/etc/kubernetes/manifests/kube-apiserver.yaml", []byte(`apiVersion: v1
kind: Pod
metadata: {name: kube-apiserver}
spec:
  containers:
  - command:
    - kube-apiserver
    - --client-ca-file=/certs/ca.crt
    - --etcd-cafile=/certs/etcd/ca.crt
    - --requestheader-client-ca-file=/certs/front-proxy-ca.crt
    image: kube-apiserver:v1.34.1
    volumeMounts: [{name: certs, mountPath: /certs}]
  volumes: [{name: certs, hostPath: {path: /srv/pki}}]
`))
	return p
}

func collectedPaths(b bundle.Bundle) []string {
	var all []string
	for _, f := range b.Hosts[0].Files {
		all = append(all, f.Path)
	}
	return all
}

// The keys next to a referenced CA are collected under their host paths, and a missing one is
// reported.
func TestCollectsKeysNextToCA(t *testing.T) {
	p := customCertsDir(t)
	b := p.bundle()
	for _, f := range []string{"/srv/pki/ca.key", "/srv/pki/etcd/ca.key", "/srv/pki/front-proxy-ca.key"} {
		if !slices.Contains(collectedPaths(b), f) {
			t.Errorf("%s is not in the bundle: %q", f, collectedPaths(b))
		}
	}
	if slices.Contains(collectedPaths(b), "/srv/pki/README") {
		t.Error("an unrelated file was collected")
	}
	p.want(b, bundle.Data{})
	for _, f := range []string{"/srv/pki/etcd/ca.key", "/srv/pki/front-proxy-ca.key"} {
		if err := os.Remove(filepath.Join(p.root, f)); err != nil {
			t.Fatal(err)
		}
	}
	p.want(p.bundle(), bundle.Data{}, "bundle-authority-key /srv/pki/etcd/ca.key", "bundle-authority-key /srv/pki/front-proxy-ca.key")
}

// No private key is expected for the system's public CAs or for an external CA.
func TestExternalCAsNeedNoKey(t *testing.T) {
	p := newPlane(t)
	p.authority("/etc/ssl/certs/public", "A Public CA")
	p.authority("/srv/dex/ca", "dex")
	for _, f := range []string{"/etc/ssl/certs/public.key", "/srv/dex/ca.key"} {
		if err := os.Remove(filepath.Join(p.root, f)); err != nil {
			t.Fatal(err)
		}
	}
	p.write("/etc/kubernetes/more.conf", []byte("--root-ca-file=/etc/ssl/certs/public.crt\n--oidc-ca-file=/srv/dex/ca.crt\n"))
	p.want(p.bundle(), bundle.Data{})
}

// A link in /etc/kubernetes may point to the PKI directory. Files are collected under their real
// paths, so that both the link and the files can be restored.
func TestCollectsLinkedDirectories(t *testing.T) {
	p := newPlane(t)
	if err := os.MkdirAll(filepath.Join(p.root, "/data"), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.Rename(filepath.Join(p.root, "/etc/kubernetes/pki"), filepath.Join(p.root, "/data/pki")); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink("../../data/pki", filepath.Join(p.root, "/etc/kubernetes/pki")); err != nil {
		t.Fatal(err)
	}
	b := p.bundle()
	got := collectedPaths(b)
	for _, f := range []string{"/etc/kubernetes/pki", "/data/pki/ca.key", "/data/pki/front-proxy-ca.key", "/data/pki/sa.key"} {
		if !slices.Contains(got, f) {
			t.Errorf("%s is not in the bundle: %q", f, got)
		}
	}
	if slices.Contains(got, "/etc/kubernetes/pki/sa.pub") {
		t.Error("a file was collected under a link's path, so it cannot be restored")
	}
	p.want(b, bundle.Data{})
	if err := b.Unpack(filepath.Join(t.TempDir(), "out")); err != nil {
		t.Error(err)
	}
}
