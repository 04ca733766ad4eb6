package certs

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// testHost is the root directory of a control plane host as kubeadm 1.36 creates it, with real
// certificates.
type testHost struct {
	*testing.T
	root string
	cas  map[string]*testCA
}

type testCA struct {
	cert *x509.Certificate
	key  *ecdsa.PrivateKey
}

func (m *testHost) write(path string, data ...[]byte) {
	m.Helper()
	at := filepath.Join(m.root, path)
	if err := os.MkdirAll(filepath.Dir(at), 0o755); err != nil {
		m.Fatal(err)
	}
	var all []byte
	for _, d := range data {
		all = append(all, d...)
	}
	if err := os.WriteFile(at, all, 0o600); err != nil {
		m.Fatal(err)
	}
}

func block(kind string, der []byte) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der})
}

func serial() *big.Int {
	n, _ := rand.Int(rand.Reader, big.NewInt(1<<60))
	return n
}

// ca creates a CA. If key is empty, the key is not written, as for an external CA.
func (m *testHost) ca(name, cert, key string, from, to time.Time) {
	m.Helper()
	k, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		m.Fatal(err)
	}
	t := &x509.Certificate{SerialNumber: serial(), Subject: pkix.Name{CommonName: name}, NotBefore: from, NotAfter: to, IsCA: true, BasicConstraintsValid: true,
		KeyUsage: x509.KeyUsageCertSign | x509.KeyUsageDigitalSignature | x509.KeyUsageKeyEncipherment}
	der, err := x509.CreateCertificate(rand.Reader, t, t, k.Public(), k)
	if err != nil {
		m.Fatal(err)
	}
	c, err := x509.ParseCertificate(der)
	if err != nil {
		m.Fatal(err)
	}
	m.cas[name] = &testCA{c, k}
	m.write(cert, block("CERTIFICATE", der))
	if key != "" {
		private, err := x509.MarshalECPrivateKey(k)
		if err != nil {
			m.Fatal(err)
		}
		m.write(key, block("EC PRIVATE KEY", private))
	}
}

// leaf issues a certificate. The API server's gets an RSA key, as with kubeadm; the others get
// ECDSA keys, which are faster to generate.
func (m *testHost) leaf(ca, name string, groups []string, server bool, from, to time.Time) (cert, key []byte) {
	m.Helper()
	var k crypto.Signer
	k, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if name == "kube-apiserver" {
		k, err = rsa.GenerateKey(rand.Reader, 2048)
	}
	if err != nil {
		m.Fatal(err)
	}
	t := &x509.Certificate{SerialNumber: serial(), Subject: pkix.Name{CommonName: name, Organization: groups}, NotBefore: from, NotAfter: to,
		KeyUsage: x509.KeyUsageDigitalSignature | x509.KeyUsageKeyEncipherment, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}, BasicConstraintsValid: true}
	if server {
		t.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}
		t.DNSNames, t.IPAddresses = []string{"cp-1", "kubernetes.default.svc"}, []net.IP{net.IPv4(127, 0, 0, 1), net.IPv4(10, 0, 0, 1)}
	}
	der, err := x509.CreateCertificate(rand.Reader, t, m.cas[ca].cert, k.Public(), m.cas[ca].key)
	if err != nil {
		m.Fatal(err)
	}
	private, err := keyPEM(k)
	if err != nil {
		m.Fatal(err)
	}
	return block("CERTIFICATE", der), private
}

func (m *testHost) pair(ca, base, name string, server bool, from, to time.Time) {
	m.Helper()
	cert, key := m.leaf(ca, name, nil, server, from, to)
	m.write(base+".crt", cert)
	m.write(base+".key", key)
}

const kubeconfigForm = `# kept by hand
apiVersion: v1
kind: Config
clusters:
- name: kubernetes
  cluster: {server: "https://10.0.0.1:6443"} # the first one
contexts:
- name: main
  context: {cluster: kubernetes, user: me}
current-context: main
users:
- name: other
  user: {token: secret}
- name: me
  user:
    client-certificate-data: %s
    client-key-data: %s
preferences: {colors: true}
`

func (m *testHost) kubeconfig(path, name string, groups []string, from, to time.Time) {
	m.Helper()
	cert, key := m.leaf("kubernetes", name, groups, false, from, to)
	m.write(path, fmt.Appendf(nil, kubeconfigForm, base64.StdEncoding.EncodeToString(cert), base64.StdEncoding.EncodeToString(key)))
}

func manifest(name string, flags ...string) []byte {
	return fmt.Appendf(nil, `{"apiVersion": "v1", "kind": "Pod", "metadata": {"name": %q}, "spec": {"containers": [{"command": [%q, "%s"],
"volumeMounts": [{"name": "certs", "mountPath": "/certs"}]}], "volumes": [{"name": "certs", "hostPath": {"path": "/srv/pki"}}]}}`,
		name, name, strings.Join(flags, `", "`))
}

// newTestHost keeps its certificates in /srv/pki, which the pods mount as /certs. All leaf
// certificates have the same validity period.
func newTestHost(t *testing.T, from, to time.Time) *testHost {
	t.Helper()
	m := &testHost{T: t, root: t.TempDir(), cas: map[string]*testCA{}}
	caFrom, caTo := from.AddDate(-1, 0, 0), time.Now().AddDate(8, 0, 0)
	m.ca("kubernetes", "srv/pki/ca.crt", "srv/pki/ca.key", caFrom, caTo)
	m.ca("etcd-ca", "srv/pki/etcd/ca.crt", "srv/pki/etcd/ca.key", caFrom, caTo)
	m.ca("front-proxy-ca", "srv/pki/front-proxy-ca.crt", "srv/pki/front-proxy-ca.key", caFrom, caTo)
	m.pair("kubernetes", "srv/pki/apiserver", "kube-apiserver", true, from, to)
	m.pair("kubernetes", "srv/pki/apiserver-kubelet-client", "kube-apiserver-kubelet-client", false, from, to)
	m.pair("front-proxy-ca", "srv/pki/front-proxy-client", "front-proxy-client", false, from, to)
	m.pair("etcd-ca", "srv/pki/apiserver-etcd-client", "kube-apiserver-etcd-client", false, from, to)
	m.pair("etcd-ca", "srv/pki/etcd/server", "cp-1", true, from, to)
	m.pair("etcd-ca", "srv/pki/etcd/healthcheck-client", "kube-etcd-healthcheck-client", false, from, to)
	m.write("srv/pki/sa.pub", []byte("-----BEGIN PUBLIC KEY-----\n-----END PUBLIC KEY-----\n"))
	m.kubeconfig("etc/kubernetes/admin.conf", "kubernetes-admin", []string{"kubeadm:cluster-admins"}, from, to)
	m.kubeconfig("etc/kubernetes/controller-manager.conf", "system:kube-controller-manager", nil, from, to)
	cert, key := m.leaf("kubernetes", "system:node:cp-1", []string{"system:nodes"}, false, from, to)
	m.write("var/lib/kubelet/pki/kubelet-client-2026-01-01-00-00-00.pem", cert, key)
	if err := os.Symlink("/var/lib/kubelet/pki/kubelet-client-2026-01-01-00-00-00.pem", filepath.Join(m.root, "var/lib/kubelet/pki/kubelet-client-current.pem")); err != nil {
		t.Fatal(err)
	}
	m.write("etc/kubernetes/kubelet.conf", []byte(`{current-context: c, contexts: [{name: c, context: {cluster: k, user: u}}], clusters: [{name: k, cluster: {server: "https://10.0.0.1:6443"}}],
users: [{name: u, user: {client-certificate: /var/lib/kubelet/pki/kubelet-client-current.pem, client-key: /var/lib/kubelet/pki/kubelet-client-current.pem}}]}`))
	m.write("var/lib/kubelet/config.yaml", []byte("kind: KubeletConfiguration\nauthentication: {x509: {clientCAFile: /srv/pki/ca.crt}}\nstaticPodPath: /etc/kubernetes/manifests\n"))
	m.write("etc/kubernetes/manifests/kube-apiserver.yaml", manifest("kube-apiserver", "--tls-cert-file=/certs/apiserver.crt", "--tls-private-key-file=/certs/apiserver.key",
		"--client-ca-file=/certs/ca.crt", "--etcd-cafile=/certs/etcd/ca.crt", "--etcd-certfile=/certs/apiserver-etcd-client.crt", "--etcd-keyfile=/certs/apiserver-etcd-client.key",
		"--kubelet-client-certificate=/certs/apiserver-kubelet-client.crt", "--kubelet-client-key=/certs/apiserver-kubelet-client.key",
		"--proxy-client-cert-file=/certs/front-proxy-client.crt", "--proxy-client-key-file=/certs/front-proxy-client.key", "--requestheader-client-ca-file=/certs/front-proxy-ca.crt"))
	m.write("etc/kubernetes/manifests/etcd.yaml", manifest("etcd", "--cert-file=/certs/etcd/server.crt", "--key-file=/certs/etcd/server.key", "--trusted-ca-file=/certs/etcd/ca.crt",
		"--listen-client-urls=https://127.0.0.1:2379"))
	// This manifest is disabled, as it would be in the middle of a case.
	m.write("etc/kubernetes/manifests.salvor/kube-controller-manager.yaml", manifest("kube-controller-manager", "--kubeconfig=/etc/kubernetes/controller-manager.conf",
		"--cluster-signing-cert-file=/certs/ca.crt", "--cluster-signing-key-file=/certs/ca.key"))
	return m
}

func (m *testHost) list() List {
	m.Helper()
	return Read(m.Context(), cluster.Config{Hosts: []cluster.Host{{Name: "cp-1"}}, Kubernetes: cluster.ControlPlane{Nodes: []cluster.Node{{Host: "cp-1"}}}}, "cp-1", m.root)
}

func (l List) at(t *testing.T, source string) Certificate {
	t.Helper()
	for _, c := range l.Certificates {
		if c.Source == source {
			return c
		}
	}
	t.Fatalf("%s is not in the list: %+v", source, l.Certificates)
	return Certificate{}
}

func base64Of(b []byte) string { return base64.StdEncoding.EncodeToString(b) }
