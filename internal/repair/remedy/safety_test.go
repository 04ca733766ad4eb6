package remedy

import (
	"crypto/aes"
	"crypto/cipher"
	"encoding/base64"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/pki"
	"github.com/salvor-project/salvor/internal/repair/setup"
)

// encrypt configures a key, and stores a Secret that is encrypted with it.
func (n *testNode) encrypt(name string) {
	const secret = "/registry/secrets/default/a"
	key, nonce := []byte(fmt.Sprintf("%32s", name)), make([]byte, 12)
	n.write(keysFile, "kind: EncryptionConfiguration\napiVersion: apiserver.config.k8s.io/v1\nresources: [{resources: [secrets], providers: [{aesgcm: {keys: [{name: "+name+", secret: \""+base64.StdEncoding.EncodeToString(key)+"\"}]}}]}]\n")
	block, err := aes.NewCipher(key)
	n.must(err)
	gcm, err := cipher.NewGCM(block)
	n.must(err)
	n.must(n.data.add([]byte(secret), slices.Concat([]byte("k8s:enc:aesgcm:v1:"+name+":"), nonce, gcm.Seal(nil, nonce, []byte("k8s\x00"), []byte(secret)))))
}

func (n *testNode) writeCA(name string, at time.Time) {
	ca, err := pki.NewAuthority("kubernetes", at)
	n.must(err)
	n.write(name, string(ca.Certificate()))
}

func TestHarmfulRevertsAreRefused(t *testing.T) {
	const certificate, useKeys = "/etc/kubernetes/pki/apiserver.crt", "--encryption-provider-config=" + keysFile
	nothing := func(*testNode) {}
	for _, c := range []struct {
		program, why  string
		before, after func(*testNode)
	}{
		{"etcd", "other data", nothing, func(n *testNode) { n.edit(etcdManifest, " path: /var/lib/etcd", " path: /var/lib/restored") }},
		{"etcd", "other data", func(n *testNode) { n.edit(etcdManifest, "--name=cp-1", "--force-new-cluster") }, func(n *testNode) { n.write(etcdManifest, "") }},
		{"kube-apiserver", "aesgcm/first", nothing, func(n *testNode) { n.encrypt("first"); n.addFlag(useKeys) }},
		{"kube-apiserver", "aesgcm/second", func(n *testNode) { n.encrypt("first"); n.addFlag(useKeys) }, func(n *testNode) { n.encrypt("second") }},
		{"kube-apiserver", "aesgcm/first", nothing, func(n *testNode) { n.encrypt("first"); n.write(apiManifest, "") }},
		{"kube-apiserver", "aesgcm/second", func(n *testNode) { n.encrypt("first"); n.addFlag(useKeys) }, func(n *testNode) { n.encrypt("second"); n.write(keysFile, "") }},
		{"kube-apiserver", "has expired", func(n *testNode) { n.writeCA(certificate, time.Now().AddDate(-200, 0, 0)) }, func(n *testNode) { n.write(certificate, "") }},
		{"kube-apiserver", "CA was replaced", func(n *testNode) { n.writeCA(certificate, time.Now()) }, func(n *testNode) { n.writeCA(certificate, time.Now()) }},
	} {
		n := newNode(t)
		c.before(n)
		n.protect()
		c.after(n)
		if r := n.repair(c.program, "x509: something is wrong"); len(r.Edits) > 0 || !strings.Contains(fmt.Sprint(r.Manual), c.why) {
			t.Errorf("got %v and the advice %v, want a refusal with %q", r.Steps, r.Manual, c.why)
		}
	}
}

// A newer etcd may have upgraded the data, even if its image is gone now.
func TestEtcdIsNotDowngraded(t *testing.T) {
	n := newLivedNode(t, "kubeadm", true)
	n.edit(etcdManifest, "3.5.15", "3.6.5")
	if r := n.recover(failure{"etcd", "x509: something is wrong"}); len(r.Edits) > 0 {
		t.Errorf("got %v, want no change", r.Steps)
	}
	trouble := n.trouble(failure{program: "etcd"}, failure{"kubelet", `Back-off pulling image "example.invalid/etcd:3.6.5-0"`})
	if r := n.apply(trouble); len(r.Edits) > 0 || !strings.Contains(fmt.Sprint(r.Manual), "downgrade etcd") {
		t.Errorf("got %v and the advice %v, want a refusal to downgrade", r.Steps, r.Manual)
	}
}

func TestMistypedImageIsUndone(t *testing.T) {
	n := newLivedNode(t, "kubeadm", true)
	want := n.read(apiManifest)
	n.edit(apiManifest, "v1.31.4", "v1.31.44")
	r := n.recover(failure{program: "kube-apiserver"}, failure{"kubelet", `Back-off pulling image "example.invalid/kube-apiserver:v1.31.44"`})
	if n.read(apiManifest) != want {
		t.Errorf("got %v and %v, want the image that last ran", r.Steps, r.Manual)
	}
}

func TestUnusedEncryptionIsRevertedWithAWarning(t *testing.T) {
	n := newNode(t)
	n.protect()
	n.addFlag("--encryption-provider-config=/etc/enc.yaml")
	r := n.repair("kube-apiserver", "open /etc/enc.yaml: no such file or directory")
	if len(r.Edits) != 1 || !strings.Contains(fmt.Sprint(r.Warnings), "security setting in "+apiManifest+": encryption-provider-config") {
		t.Errorf("got %v with %v and %v, want a revert with a warning", r.Steps, r.Warnings, r.Manual)
	}
}

func TestLostEncryptionFlagIsAdded(t *testing.T) {
	for _, name := range []string{keysFile, "/etc/kubernetes/unmounted/enc.yaml"} {
		n := newNode(t)
		n.encrypt("first")
		keys := n.read(keysFile)
		n.edit(keysFile, "first", "other")
		n.write(name, keys)
		r := n.repair("kube-apiserver", "unable to transform key")
		if got := (&draft{host: n.Host}).encryptionConfig(r.Trouble.Suspects[0]); got != name {
			t.Errorf("after %v and %v, the API server reads %q, want %s", r.Steps, r.Manual, got, name)
		}
	}
}

func TestEtcdKeepsItsDataDir(t *testing.T) {
	d := &draft{host: newNode(t).Host}
	d.Trouble.EtcdMinor = 5
	unit, pod := cluster.Program{Unit: "etcd"}, cluster.Program{Manifest: etcdManifest}
	for _, c := range []struct {
		program       cluster.Program
		before, after string
		safe          bool
	}{
		{unit, "", "ETCD_DATA_DIR=/var/lib/etcd", true},
		{unit, "", "ETCD_DATA_DIR=/var/lib/other", false},
		{unit, "", "ETCD_NAME=cp-1", true},
		{unit, "ETCD_DATA_DIR=$DIR\nETCD_TYPO=1", "ETCD_DATA_DIR=$DIR", true},
		{pod, "", manifestOf("etcd", "3.5.21", "/var/lib", "--data-dir=/var/lib/etcd/"), true},
		{pod, "", manifestOf("etcd", "3.4.23", "/var/lib/etcd", "--data-dir=/var/lib/etcd"), false},
	} {
		file := setup.Item{Name: "/etc/etcd.env"}
		if err := d.checkEtcd(c.program, file.With([]byte(c.before)), file.With([]byte(c.after))); (err == nil) != c.safe {
			t.Errorf("%q to %q: got %v, want safe = %t", c.before, c.after, err, c.safe)
		}
	}
}
