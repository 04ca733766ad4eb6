package readdress_test

import (
	"crypto/tls"
	"crypto/x509"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/pki"
	"github.com/salvor-project/salvor/internal/repair/certs"
	"github.com/salvor-project/salvor/internal/repair/readdress"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// controlPlane writes the files of cp-1 at 10.0.0.1. Its API server is disabled.
func controlPlane(t *testing.T, moves ...cluster.Move) readdress.Host {
	t.Helper()
	root, now := t.TempDir(), time.Now()
	model, err := pki.NewAuthority("ca", now)
	must(t, err)
	parse := func(data []byte) *x509.Certificate {
		all, err := pki.ParsePEM(data)
		must(t, err)
		return all[0]
	}
	ca, err := certs.NewCA(parse(model.Certificate()), now)
	must(t, err)
	signer, err := certs.NewSigner(ca.Cert, ca.Key)
	must(t, err)
	issue := func(name string) pki.Pair {
		p, err := model.Issue(pki.Request{Use: pki.Server, CommonName: name, Hosts: []string{"cp-1", "10.0.0.1"}, NotBefore: now, NotAfter: now.Add(time.Hour)})
		must(t, err)
		p, err = signer.Successor(parse(p.Cert), now, time.Hour)
		must(t, err)
		return p
	}
	api := issue("kube-apiserver")
	for path, text := range map[string]string{
		"etc/kubernetes/manifests/etcd.yaml":                  "- --listen-peer-urls=https://10.0.0.1:2380\n- --initial-cluster=cp-1=https://10.0.0.1:2380,cp-2=https://10.0.0.2:2380\n",
		"etc/kubernetes/manifests.salvor/kube-apiserver.yaml": "- --advertise-address=10.0.0.1\n- --tls-cert-file=/etc/kubernetes/pki/apiserver.crt\n",
		"etc/kubernetes/admin.conf":                           "server: https://10.0.0.10:6443\n",
		"etc/kubernetes/pki/ca.crt":                           string(ca.Cert),
		"etc/kubernetes/pki/ca.key":                           string(ca.Key),
		"etc/kubernetes/pki/apiserver.crt":                    string(api.Cert),
		"etc/kubernetes/pki/apiserver.key":                    string(api.Key),
		"etc/haproxy/haproxy.cfg":                             "server cp-1 10.0.0.1:6443\n",
		"var/lib/kubelet/kubeadm-flags.env":                   `KUBELET_KUBEADM_ARGS="--node-ip=10.0.0.1"`,
		"var/lib/kubelet/pki/kubelet-client-current.pem":      string(issue("system:node:cp-1").Cert),
	} {
		must(t, os.MkdirAll(filepath.Dir(filepath.Join(root, path)), 0o700))
		must(t, os.WriteFile(filepath.Join(root, path), []byte(text), 0o600))
	}
	cfg := cluster.Config{Moves: moves}
	cfg.Kubernetes.Nodes = []cluster.Node{{Host: "cp-1", APIServer: cluster.Component{StaticPod: root + "/etc/kubernetes/manifests/kube-apiserver.yaml"}}}
	return readdress.Host{Config: cfg, Name: "cp-1", Root: root, Hostname: "cp-1"}
}

// apply makes the changes, and returns the names of the changed files.
func apply(t *testing.T, h readdress.Host) (cluster.AddressFacts, string) {
	t.Helper()
	facts, changes, err := h.Observe(t.Context())
	must(t, err)
	var names []string
	for _, c := range changes {
		names = append(names, filepath.Base(c.Path))
		must(t, os.WriteFile(readdress.Locate(c.Path), c.Data, 0o600))
	}
	return facts, strings.Join(names, " ")
}

func TestOwnAddressChanges(t *testing.T) {
	h := controlPlane(t, cluster.Move{From: "10.0.0.1", To: "10.1.0.1"})
	facts, changed := apply(t, h)
	if want := "apiserver.crt kube-apiserver.yaml kubeadm-flags.env etcd.yaml"; changed != want || len(facts.Unmanaged) != 1 {
		t.Errorf("changed %q and left %v, want %q and haproxy.cfg", changed, facts.Unmanaged, want)
	}
	dir := h.Root + "/etc/kubernetes/pki/"
	pair, err := tls.LoadX509KeyPair(dir+"apiserver.crt", dir+"apiserver.key")
	must(t, err)
	ca, err := os.ReadFile(dir + "ca.crt")
	must(t, err)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(ca)
	for _, name := range []string{"cp-1", "10.0.0.1", "10.1.0.1"} {
		_, err := pair.Leaf.Verify(x509.VerifyOptions{Roots: roots, DNSName: name})
		must(t, err)
	}
	if facts, changed = apply(t, h); changed != "" || !cmp.Equal(facts.NodeIPs, []string{"10.1.0.1"}) {
		t.Errorf("a second run changed %q and found the node IPs %v", changed, facts.NodeIPs)
	}
}

func TestAnotherMembersMoveRestartsNothing(t *testing.T) {
	if _, changed := apply(t, controlPlane(t, cluster.Move{From: "10.0.0.2", To: "10.1.0.2"})); changed != "" {
		t.Errorf("changed %s, want no changes", changed)
	}
}

func TestCertificateWithoutCAKey(t *testing.T) {
	h := controlPlane(t, cluster.Move{From: "10.0.0.1", To: "10.1.0.1"})
	must(t, os.Remove(h.Root+"/etc/kubernetes/pki/ca.key"))
	if facts, _ := apply(t, h); len(facts.Unsignable) != 1 {
		t.Errorf("unsignable are %v, want apiserver.crt", facts.Unsignable)
	}
}

func TestRenamedHostKeepsItsNodeName(t *testing.T) {
	h := controlPlane(t)
	h.Hostname = "other"
	if facts, changed := apply(t, h); facts.NodeName != "cp-1" || changed != "kubeadm-flags.env" {
		t.Errorf("keeps the name %q by changing %q", facts.NodeName, changed)
	}
	if _, changed := apply(t, h); changed != "" {
		t.Errorf("a second run changed %s", changed)
	}
}
