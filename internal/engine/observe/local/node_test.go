package local

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/rsa"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/redact"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/host/proc"
)

// diagnosed returns the findings for the files of the given hosts, by code.
func diagnosed(ms ...fakeHost) map[rules.Code]rules.Finding {
	f := cluster.Facts{At: time.Now()}
	for _, m := range ms {
		h := m.facts()
		f.Config.Hosts = append(f.Config.Hosts, cluster.Host{Name: m.host, Via: cluster.ViaSSH})
		f.Hosts = append(f.Hosts, h)
	}
	out := map[rules.Code]rules.Finding{}
	for _, x := range diagnose.Diagnose(f).Findings {
		out[x.Code] = x
	}
	return out
}

// TestHealthyFiles checks that a host with valid files has no findings.
func TestHealthyFiles(t *testing.T) {
	m := newFakeHost(t, newCA(t))
	k := m.observeNode(context.Background()).Kubernetes
	if !k.OK || !k.Value.Present || len(k.Value.Manifests.Value) != 4 || len(k.Value.Certs) != 14 || len(k.Value.Identity) != 6 || len(k.Value.Configs) != 3 {
		t.Fatalf("read %d manifests, %d certificates, %d fingerprints, %d kubeconfigs: %+v", len(k.Value.Manifests.Value), len(k.Value.Certs), len(k.Value.Identity), len(k.Value.Configs), k)
	}
	for _, c := range k.Value.Certs {
		if !c.Certificate.OK || c.Issued.OK && !c.Issued.Value || c.KeyFits.OK && !c.KeyFits.Value {
			t.Errorf("%s (%s): %+v", c.Path, c.Role, c)
		}
	}
	if e := k.Value.Encrypt; !e.OK || len(e.Value.Keys) != 1 || e.Value.Keys[0] != "aescbc/key1" || !e.Value.Identity {
		t.Errorf("encryption: %+v", e)
	}
	if got := diagnosed(m); len(got) > 0 {
		for c, f := range got {
			if f.Severity != rules.Info {
				t.Errorf("found %s: %v", c, f.Evidence)
			}
		}
	}
}

// TestBrokenFiles breaks one file at a time, and checks that each problem is reported.
func TestBrokenFiles(t *testing.T) {
	ca := newCA(t)
	now := time.Now()
	old := func(m fakeHost, role, path, key string) {
		p := m.issue(role, now.Add(-2*time.Hour), now.Add(-time.Hour))
		m.write(path, p.Cert)
		if key != "" {
			m.write(key, p.Key)
		}
	}
	for _, c := range []struct {
		code   rules.Code
		damage func(fakeHost)
	}{
		{rules.APIEtcdClientExpired, func(m fakeHost) {
			old(m, "x", "/etc/kubernetes/pki/apiserver-etcd-client.crt", "/etc/kubernetes/pki/apiserver-etcd-client.key")
		}},
		{rules.APICertExpired, func(m fakeHost) {
			old(m, "x", "/etc/kubernetes/pki/apiserver.crt", "/etc/kubernetes/pki/apiserver.key")
		}},
		{rules.KubeletCertExpired, func(m fakeHost) {
			p := m.issue("system:node:cp-1", now.Add(-2*time.Hour), now.Add(-time.Hour))
			m.write("/var/lib/kubelet/pki/kubelet-client-current.pem", append(append([]byte{}, p.Cert...), p.Key...))
		}},
		{rules.KubeconfigExpired, func(m fakeHost) {
			m.kubeconfig("controller-manager", "https://10.0.0.100:6443", m.issue("x", now.Add(-2*time.Hour), now.Add(-time.Hour)))
		}},
		{rules.KubeCertNotYetValid, func(m fakeHost) {
			p := m.issue("x", now.Add(time.Hour), now.Add(year))
			m.write("/etc/kubernetes/pki/apiserver.crt", p.Cert)
			m.write("/etc/kubernetes/pki/apiserver.key", p.Key)
		}},
		{rules.KubeCertExpiring, func(m fakeHost) {
			p := m.issue("x", now.Add(-time.Hour), now.Add(24*time.Hour))
			m.write("/etc/kubernetes/pki/apiserver.crt", p.Cert)
			m.write("/etc/kubernetes/pki/apiserver.key", p.Key)
		}},
		{rules.CertKeyMismatch, func(m fakeHost) {
			m.write("/etc/kubernetes/pki/apiserver.key", m.issue("x", now, now.Add(year)).Key)
		}},
		{rules.CertNotIssuedByCA, func(m fakeHost) {
			m.write("/etc/kubernetes/pki/etcd/ca.crt", newCA(m.t).Certificate())
		}},
		{rules.SAKeyPairBroken, func(m fakeHost) {
			a, _ := rsa.GenerateKey(rand.Reader, 2048)
			b, _ := rsa.GenerateKey(rand.Reader, 2048)
			m.serviceAccount(a, &b.PublicKey)
		}},
		{rules.KubeconfigOtherCA, func(m fakeHost) {
			m.write("/etc/kubernetes/pki/ca.crt", newCA(m.t).Certificate())
		}},
		{rules.ManifestBroken, func(m fakeHost) {
			m.write("/etc/kubernetes/manifests/kube-apiserver.yaml", []byte("apiVersion: v1\nkind: Pod\n\tmetadata: {"))
		}},
		{rules.ManifestBroken, func(m fakeHost) { m.write("/etc/kubernetes/manifests/etcd.yaml", nil) }},
		{rules.ManifestDuplicate, func(m fakeHost) { // the kubelet loads any file whose name does not start with a dot
			m.manifest("kube-apiserver.yaml.bak", "kube-apiserver")
		}},
		{rules.ManifestMissing, func(m fakeHost) {
			m.rename("/etc/kubernetes/manifests/kube-scheduler.yaml", "/etc/kubernetes/kube-scheduler.yaml")
		}},
		{rules.LeftDisabled, func(m fakeHost) {
			m.write("/etc/kubernetes/manifests.salvor/.kube-scheduler.yaml.new", nil)
			m.rename("/etc/kubernetes/manifests/kube-scheduler.yaml", "/etc/kubernetes/manifests.salvor/kube-scheduler.yaml")
		}},
		{rules.ManifestFiles, func(m fakeHost) {
			m.rename("/etc/kubernetes/enc/encryption.yaml", "/etc/kubernetes/enc/gone")
		}},
	} {
		t.Run(string(c.code), func(t *testing.T) {
			m := newFakeHost(t, ca)
			m.t = t
			if _, before := diagnosed(m)[c.code]; before {
				t.Fatal("the finding is present before anything is broken")
			}
			c.damage(m)
			f, ok := diagnosed(m)[c.code]
			if !ok || len(f.Evidence) == 0 {
				t.Errorf("missing finding, got %v", diagnosed(m))
			}
		})
	}
}

func (m fakeHost) rename(from, to string) {
	m.t.Helper()
	if err := os.Rename(filepath.Join(m.root, from), filepath.Join(m.root, to)); err != nil {
		m.t.Fatal(err)
	}
}

// TestFilesThatDifferBetweenHosts compares the files that must be identical on two hosts.
func TestFilesThatDifferBetweenHosts(t *testing.T) {
	ca := newCA(t)
	a, b := newFakeHost(t, ca), newFakeHost(t, ca)
	b.host = "cp-2"
	key, err := os.ReadFile(filepath.Join(a.root, "etc/kubernetes/pki/sa.pub"))
	if err != nil {
		t.Fatal(err)
	}
	if f := diagnosed(a, b); f[rules.SAKeyDiffers].Code == "" || f[rules.CADiffers].Code != "" {
		t.Errorf("different service account keys with the same CA: got %v, want only SAKeyDiffers", f)
	}
	b.write("/etc/kubernetes/pki/sa.pub", key)
	if f := diagnosed(a, b); f[rules.SAKeyDiffers].Code != "" {
		t.Error("the same sa.pub counts as different")
	}
	b.write("/etc/kubernetes/enc/encryption.yaml", []byte("# the same, said otherwise\n"+encryptionYAML))
	if f := diagnosed(a, b); f[rules.EncryptionDiffers].Code != "" {
		t.Error("a comment counts as a different encryption configuration")
	}
	b.write("/etc/kubernetes/enc/encryption.yaml", []byte(strings.Replace(encryptionYAML, "YWFh", "YmFh", 1)))
	if f := diagnosed(a, b); f[rules.EncryptionDiffers].Code == "" {
		t.Error("another key is not noticed")
	}
	b.write("/etc/kubernetes/pki/front-proxy-ca.crt", newCA(t).Certificate())
	b.write("/etc/kubernetes/pki/etcd/ca.crt", newCA(t).Certificate())
	b.write("/etc/kubernetes/pki/ca.crt", newCA(t).Certificate())
	f := diagnosed(a, b)
	for _, c := range []rules.Code{rules.CADiffers, rules.EtcdCADiffers, rules.FrontProxyDiffers} {
		if f[c].Code == "" {
			t.Errorf("missing finding %s", c)
		}
	}
}

// TestUnreadable checks that unreadable files become unknown facts, and that the checks that depend on
// them are reported as not evaluated.
func TestUnreadable(t *testing.T) {
	m := newFakeHost(t, newCA(t))
	for _, path := range []string{"/etc/kubernetes/pki/apiserver.crt", "/etc/kubernetes/manifests"} {
		if err := os.RemoveAll(filepath.Join(m.root, path)); err != nil {
			t.Fatal(err)
		}
	}
	m.write("/etc/kubernetes/pki/apiserver.crt", []byte("no certificate"))
	m.write("/etc/kubernetes/manifests", []byte("a file, not a directory"))
	h := m.facts()
	d := diagnose.Diagnose(cluster.Facts{At: time.Now(), Hosts: []cluster.HostFacts{h}, Config: cluster.Config{Hosts: []cluster.Host{{Name: "cp-1"}}}})
	want := map[rules.Need]bool{rules.NeedKubeCerts: true, rules.NeedManifests: true}
	for _, u := range d.Unjudged {
		delete(want, u.Fact)
		if u.Why == "" || len(u.Codes) == 0 {
			t.Errorf("%+v lacks a reason or finding codes", u)
		}
	}
	if len(want) > 0 {
		t.Errorf("not reported as unknown: %v", want)
	}
}

// TestNoSecretLeavesTheHost plants secrets everywhere, and searches the facts and the evidence for them.
func TestNoSecretLeavesTheHost(t *testing.T) {
	m := newFakeHost(t, newCA(t))
	token := "eyJhbGciOiJSUzI1NiJ9.eyJwbGFudGVkIjoiandtLXBsYW50ZWQifQ.c2lnbmF0dXJlcGxhbnRlZA"
	m.manifest("kube-apiserver", "kube-apiserver", "--basic-auth-password=plantedpassword1", "--token=plantedtoken2")
	m.write("/etc/kubernetes/manifests/extra.yaml", []byte("apiVersion: v1\nkind: Pod\nmetadata: {name: extra}\nspec:\n  containers:\n  - name: c\n    env:\n    - name: DB_PASSWORD\n      value: plantedvalue3\n"))
	m.write("/etc/systemd/system/etcd.service", []byte("[Service]\nEnvironment=ETCD_ROOT_TOKEN=plantedunit4\nEnvironment=\"API_KEY=plantedunit5\"\n"))
	m.write("/var/lib/kubelet/kubeadm-flags.env", []byte("KUBELET_KUBEADM_ARGS=--bootstrap abcdef.plantedboot12345\n"))
	m.write("/var/log/pods/kube-system_kube-apiserver-cp-1_u/kube-apiserver/0.log", []byte("2026-01-01T00:00:00Z stderr F command failed: no such file or directory Authorization: Bearer plantedbearer6 "+token+
		"\n2026-01-01T00:00:00Z stderr F dial https://root:plantedurl7@10.0.0.1 permission denied\n-----BEGIN RSA PRIVATE KEY-----\ncGxhbnRlZGtleQ==\n-----END RSA PRIVATE KEY-----\n"))
	planted := []string{"plantedpassword1", "plantedtoken2", "plantedvalue3", "plantedunit4", "plantedunit5", "plantedboot12345", "plantedbearer6", "plantedurl7", "cGxhbnRlZGtleQ", "c2lnbmF0dXJlcGxhbnRlZA", "YWFhYWFhYWFh"}
	for _, path := range []string{"/etc/kubernetes/pki/sa.key", "/etc/kubernetes/pki/apiserver.key", "/var/lib/kubelet/pki/kubelet-client-current.pem"} {
		b, err := os.ReadFile(filepath.Join(m.root, path))
		if err != nil {
			t.Fatal(err)
		}
		_, key, _ := strings.Cut(string(b[bytes.LastIndex(b, []byte("-----BEGIN")):]), "\n")
		planted = append(planted, key[:40])
	}
	facts, err := json.Marshal(m.facts())
	if err != nil {
		t.Fatal(err)
	}
	var all bytes.Buffer
	all.Write(facts)
	names := map[string]bool{}
	for _, f := range m.evidence(context.Background()) {
		f.Data = redact.Secrets(f.Data)
		names[f.Name] = true
		all.WriteString(f.Name + "\n")
		all.Write(f.Data)
	}
	for _, s := range planted {
		if at := strings.Index(all.String(), s); at >= 0 {
			t.Errorf("%q was not redacted: …%s…", s, all.String()[max(0, at-80):min(all.Len(), at+60)])
		}
	}
	for _, want := range []string{"files/etc/kubernetes/manifests/kube-apiserver.yaml", "files/etc/systemd/system/etcd.service", "certificates/etc/kubernetes/pki/ca.crt",
		"certificates/var/lib/kubelet/pki/kubelet-client-current.pem", "pods/kube-system_kube-apiserver-cp-1_u/kube-apiserver/0.log", "mounts.txt", "fstab.txt"} {
		if !names[want] {
			t.Errorf("the evidence lacks %s: %v", want, names)
		}
	}
	if !strings.Contains(all.String(), "--encryption-provider-config") && !strings.Contains(all.String(), "BEGIN CERTIFICATE") {
		t.Error("too much was redacted")
	}
}

// TestMounts checks that a configured mount that is not mounted is detected.
func TestMounts(t *testing.T) {
	m := newFakeHost(t, newCA(t))
	m.write("/var/lib/etcd/.keep", nil)
	m.write("/etc/fstab", []byte("UUID=1 / ext4 defaults 0 1\nUUID=2 /var/lib/etcd\\040data xfs noauto 0 2\nUUID=3 /var/lib/etcd xfs defaults 0 2\nUUID=4 none swap sw 0 0\n"))
	table, err := m.mountTable("self")
	if err != nil {
		t.Fatal(err)
	}
	f, err := m.fileSystem("etcd-data", "/var/lib/etcd", table)
	if err != nil || f.Expected != "/var/lib/etcd" || f.ExpectedBy != "/etc/fstab" || f.MountPoint != "/" || f.Type != "ext4" {
		t.Fatalf("got %+v, %v", f, err)
	}
	if f, _ := m.fileSystem("x", "/var/lib/etcd data", table); f.Expected != "/var/lib/etcd data" {
		t.Errorf("an escaped space in fstab was not parsed: %+v", f)
	}
	m.write("/proc/self/mountinfo", []byte("22 1 8:1 / / rw - ext4 /dev/sda1 rw\n23 22 8:2 / /var/lib/etcd rw,relatime shared:1 - xfs /dev/sdb1 rw\n"))
	if table, err = m.mountTable("self"); err != nil {
		t.Fatal(err)
	}
	if f, _ := m.fileSystem("etcd-data", "/var/lib/etcd", table); f.Expected != "" || f.MountPoint != "/var/lib/etcd" || f.Source != "/dev/sdb1" {
		t.Errorf("a mounted file system is reported as missing: %+v", f)
	}
	m.write("/etc/fstab", nil)
	m.write("/proc/self/mountinfo", []byte("22 1 8:1 / / rw - ext4 /dev/sda1 rw\n"))
	m.write("/etc/systemd/system/docker.service", []byte("[Unit]\nRequiresMountsFor=/var/lib /var/lib/etcd\n"))
	if f, err := m.fileSystem("etcd-data", "/var/lib/etcd", []proc.Mount{{Point: "/", Type: "ext4", Source: "/dev/sda1"}}); err != nil || f.Expected != "" {
		t.Errorf("another unit's RequiresMountsFor was applied: %+v, %v", f, err)
	}
	m.write("/etc/systemd/system/etcd.service", []byte("[Unit]\nRequiresMountsFor=/var/lib/etcd\n"))
	if table, err = m.mountTable("self"); err != nil {
		t.Fatal(err)
	}
	if f, _ := m.fileSystem("etcd-data", "/var/lib/etcd", table); !strings.Contains(f.ExpectedBy, "RequiresMountsFor") {
		t.Errorf("the unit's RequiresMountsFor was ignored: %+v", f)
	}
	m.write("/etc/systemd/system/var-lib-etcd.mount", []byte("[Mount]\nWhat=/dev/sdb1\nWhere=/var/lib/etcd\n"))
	if f, _ := m.fileSystem("etcd-data", "/var/lib/etcd", table); f.ExpectedBy != "/etc/systemd/system/var-lib-etcd.mount" {
		t.Errorf("the mount unit was ignored: %+v", f)
	}
}
