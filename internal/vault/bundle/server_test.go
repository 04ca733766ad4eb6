package bundle_test

import (
	"bytes"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/kube/bootstrap/bootstraptest"
	"github.com/salvor-project/salvor/internal/vault/bundle"
	"github.com/salvor-project/salvor/internal/vault/bundle/sample"
)

// newServer writes the files of a k3s server that has its data in /srv/k3s.
func newServer(t *testing.T, token string) *plane {
	p := &plane{t: t, root: t.TempDir()}
	p.authority("/srv/k3s/server/tls/server-ca", "k3s-server-ca")
	selfSigned := (&plane{t: t, root: t.TempDir()}).authority("/ca", "localhost-ca")
	for path, text := range map[string]string{
		"/etc/systemd/system/k3s.service":                   "[Service]\nEnvironmentFile=-/etc/systemd/system/k3s.service.env\nExecStart=/usr/local/bin/k3s server '--token-file' '/root/token'\n",
		"/etc/systemd/system/k3s.service.env":               "",
		"/etc/rancher/k3s/config.yaml":                      "data-dir: /srv/k3s\nsecrets-encryption: true\nnode-ip: 10.0.0.1\nkube-apiserver-arg:\n- audit-policy-file=/srv/audit\n# - oidc-ca-file=/srv/gone\n",
		"/etc/rancher/node/password":                        "node",
		"/root/token":                                       "old",
		"/srv/audit":                                        "rules: []",
		"/srv/k3s/server/token":                             "K10abc::server:" + token + "\n",
		"/srv/k3s/server/cred/ipsec.psk":                    "psk",
		"/srv/k3s/server/manifests/app.yaml":                "args: [--config-file=/in/the/image]",
		"/srv/k3s/server/tls/temporary-certs/apiserver.crt": string(selfSigned),
	} {
		p.write(path, []byte(text))
	}
	return p
}

// bundleOfServers returns the servers' bundle as it is read from a vault.
func bundleOfServers(t *testing.T, servers ...*plane) (b bundle.Bundle) {
	for i, p := range servers {
		n := cluster.Node{Host: fmt.Sprint("cp-", i), Distribution: cluster.K3s, Kubelet: "k3s.service"}
		b.Hosts = append(b.Hosts, bundle.Collect(bundle.Options{Host: n.Host, Root: p.root, Node: n}))
	}
	var stored bytes.Buffer
	err := b.Write(&stored)
	if err == nil {
		b, err = bundle.Read(&stored)
	}
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func TestServerFiles(t *testing.T) {
	p := newServer(t, "old")
	b := bundleOfServers(t, p)
	p.want(b, bundle.Data{})
	_ = filepath.WalkDir(p.root, func(path string, d fs.DirEntry, _ error) error {
		if !d.IsDir() && !slices.ContainsFunc(b.Hosts[0].Files, func(f bundle.File) bool { return p.root+f.Path == path }) {
			t.Errorf("%s is not in the bundle", path)
		}
		return nil
	})
	if got, want := b.Hosts[0].Server.Flags, []string{"--secrets-encryption=true", "--service-cidr=10.43.0.0/16"}; !slices.Equal(got, want) {
		t.Errorf("got the flags %q, want %q", got, want)
	}
	for _, path := range []string{"/etc/rancher/node/password", "/srv/audit", "/srv/k3s/server/tls/server-ca.key"} {
		if err := os.Remove(p.root + path); err != nil {
			t.Fatal(err)
		}
	}
	p.want(bundleOfServers(t, p), bundle.Data{}, "bundle-file /etc/rancher/node/password", "bundle-file /srv/audit", "bundle-authority-key /srv/k3s/server/tls/server-ca.key")
}

func TestOneTokenMustOpenTheBootstrapData(t *testing.T) {
	stale, rotated := newServer(t, "old"), newServer(t, "new")
	key, value := bootstraptest.Entry("new", time.Time{}, map[string]string{"ServerCA": "ca"})
	var r sample.Reader
	r.Add([]byte(key), value)
	stale.want(bundleOfServers(t, stale, rotated), r.Data())
	stale.want(bundleOfServers(t, stale), r.Data(), bundle.MissingToken)
}
