package certs

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/pki"
	"github.com/salvor-project/salvor/internal/kube/kubeconfig"
)

func (m *testHost) signer(ca string) Signer {
	m.Helper()
	cert, err := os.ReadFile(filepath.Join(m.root, ca+".crt"))
	if err != nil {
		m.Fatal(err)
	}
	key, err := os.ReadFile(filepath.Join(m.root, ca+".key"))
	if err != nil {
		m.Fatal(err)
	}
	s, err := NewSigner(cert, key)
	if err != nil {
		m.Fatal(err)
	}
	return s
}

func (m *testHost) first(path string) *x509.Certificate {
	m.Helper()
	b, err := os.ReadFile(filepath.Join(m.root, path))
	if err != nil {
		m.Fatal(err)
	}
	all, err := pki.ParsePEM(b)
	if err != nil {
		m.Fatal(err)
	}
	return all[0]
}

// fields returns openssl's output for the fields that a renewal must preserve.
func (m *testHost) fields(cert []byte) string {
	m.Helper()
	cmd := exec.Command("openssl", "x509", "-noout", "-subject", "-issuer", "-ext", "subjectAltName,keyUsage,extendedKeyUsage,basicConstraints")
	cmd.Stdin = bytes.NewReader(cert)
	out, err := cmd.CombinedOutput()
	if err != nil {
		m.Skipf("no openssl to compare with: %v: %s", err, out)
	}
	return string(out)
}

// Both crypto/x509 and openssl must see only a new key and validity period.
func TestSuccessorChangesOnlyKeyAndValidity(t *testing.T) {
	now := time.Now()
	m := newTestHost(t, now.Add(-400*day), now.Add(-day))
	ca := m.signer("srv/pki/ca")
	old := m.first("srv/pki/apiserver.crt")
	p, err := ca.Successor(old, now, 90*day)
	if err != nil {
		t.Fatal(err)
	}
	pair, err := tls.X509KeyPair(p.Cert, p.Key)
	if err != nil {
		t.Fatal(err)
	}
	roots := x509.NewCertPool()
	roots.AddCert(ca.Certificate)
	for _, name := range []string{"cp-1", "kubernetes.default.svc", "10.0.0.1"} {
		if _, err := pair.Leaf.Verify(x509.VerifyOptions{Roots: roots, DNSName: name}); err != nil {
			t.Errorf("as %s: %v", name, err)
		}
	}
	if _, err := pair.Leaf.Verify(x509.VerifyOptions{Roots: roots, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}}); err == nil {
		t.Error("the server certificate is now valid for client authentication")
	}
	if samePublic(pair.Leaf.PublicKey, old.PublicKey) || pair.Leaf.PublicKeyAlgorithm != old.PublicKeyAlgorithm {
		t.Errorf("the key is the old one, or has another type (%s)", pair.Leaf.PublicKeyAlgorithm)
	}
	if left := pair.Leaf.NotAfter.Sub(now); left < 90*day-time.Minute || left > 90*day || pair.Leaf.NotBefore.After(now.Add(-time.Minute)) {
		t.Errorf("valid from %s to %s", pair.Leaf.NotBefore, pair.Leaf.NotAfter)
	}
	if was, is := m.fields(block("CERTIFICATE", old.Raw)), m.fields(p.Cert); was != is || !strings.Contains(is, "kubernetes.default.svc") {
		t.Errorf("openssl shows a difference. Old:\n%s\nnew:\n%s", was, is)
	}
	// The certificate expires no later than its CA, and an expired CA cannot sign.
	if p, err = ca.Successor(old, now, 100*365*day); err != nil {
		t.Fatal(err)
	}
	if all, err := pki.ParsePEM(p.Cert); err != nil || !all[0].NotAfter.Equal(ca.Certificate.NotAfter) {
		t.Errorf("it outlives its CA: %v, %v", all, err)
	}
	if _, err := ca.Successor(old, now.AddDate(20, 0, 0), day); err == nil {
		t.Error("an expired CA signed a certificate")
	}
}

// kubeadm's setting takes precedence over the old certificate's period.
func TestLifetime(t *testing.T) {
	ca := &x509.Certificate{NotBefore: time.Unix(0, 0)}
	born := func(at, to time.Duration) *x509.Certificate {
		return &x509.Certificate{NotBefore: ca.NotBefore.Add(at), NotAfter: ca.NotBefore.Add(to)}
	}
	for name, k := range map[string]struct {
		old           *x509.Certificate
		kubeadm, want time.Duration
	}{
		"kubeadm's setting":            {born(day, 1000*day), 90 * day, 90 * day},
		"starts with its CA":           {born(0, 4*365*day), 0, year},
		"a hundred years, by a script": {born(day, 36501*day), 0, 36500 * day},
		"one day is raised to a year":  {born(day, 2*day), 0, year},
	} {
		if got := Lifetime(k.old, ca, k.kubeadm); got != k.want {
			t.Errorf("%s: %s, want %s", name, got, k.want)
		}
	}
}

// Replace keeps a chain, and adds no key to a file that has none.
func TestReplaceKeepsTheRest(t *testing.T) {
	now := time.Now()
	m := newTestHost(t, now.Add(-400*day), now.Add(-day))
	ca := m.signer("srv/pki/ca")
	old := m.first("srv/pki/apiserver.crt")
	p, err := ca.Successor(old, now, day)
	if err != nil {
		t.Fatal(err)
	}
	chain := block("CERTIFICATE", ca.Certificate.Raw)
	key, err := os.ReadFile(filepath.Join(m.root, "srv/pki/apiserver.key"))
	if err != nil {
		t.Fatal(err)
	}
	if got := Replace(bytes.Join([][]byte{[]byte("Certificate: of old\n"), block("CERTIFICATE", old.Raw), chain}, nil), p); !bytes.Equal(got, append(bytes.Clone(p.Cert), chain...)) {
		t.Errorf("certificate and chain became:\n%s", got)
	}
	if got := Replace(append(bytes.Clone(key), block("CERTIFICATE", old.Raw)...), p); !bytes.Equal(got, append(bytes.Clone(p.Key), p.Cert...)) {
		t.Errorf("got other PEM blocks, want the new key followed by the new certificate")
	}
}

// Only the current user's certificate and key change; the rest of the text is preserved.
func TestRenewedKubeconfig(t *testing.T) {
	now := time.Now()
	m := newTestHost(t, now.Add(-400*day), now.Add(-day))
	b, err := os.ReadFile(filepath.Join(m.root, "etc/kubernetes/admin.conf"))
	if err != nil {
		t.Fatal(err)
	}
	folded := []byte(strings.Replace(string(b), "client-certificate-data: LS0t", "client-certificate-data: |\n      LS0t\n      ", 1))
	for name, text := range map[string][]byte{"one line": b, "folded": folded} {
		access, err := kubeconfig.Read("x", text)
		if err != nil {
			t.Fatal(err)
		}
		old, err := pki.ParsePEM(access.Client)
		if err != nil {
			t.Fatal(err)
		}
		p, err := m.signer("srv/pki/ca").Successor(old[0], now, day)
		if err != nil {
			t.Fatal(err)
		}
		got, err := kubeconfig.Renew("x", text, p.Cert, p.Key)
		if err != nil {
			t.Fatal(err)
		}
		if access, err = kubeconfig.Read("x", got); err != nil || !bytes.Equal(access.Client, p.Cert) || !strings.Contains(string(got), base64Of(p.Key)) {
			t.Errorf("%s: the kubeconfig lacks the new pair (%v)", name, err)
		}
		if !strings.Contains(string(got), "# kept by hand") || !strings.Contains(string(got), "token: secret") {
			t.Errorf("%s: something else was lost:\n%s", name, got)
		}
		if was, is := strings.Split(string(text), "\n"), strings.Split(string(got), "\n"); name == "one line" {
			for i := range was {
				if was[i] != is[i] && !strings.Contains(was[i], "-data: ") {
					t.Errorf("line %d was %q, is %q", i+1, was[i], is[i])
				}
			}
		}
	}
	if _, err := kubeconfig.Renew("x", []byte(strings.Replace(string(b), "user: me", "user: other", 1)), nil, nil); err == nil {
		t.Error("a user with a token was given a certificate")
	}
}

func TestNewSignerRejectsWrongKey(t *testing.T) {
	m := newTestHost(t, time.Now().Add(-day), time.Now().Add(day))
	cert := block("CERTIFICATE", m.cas["kubernetes"].cert.Raw)
	key, err := os.ReadFile(filepath.Join(m.root, "srv/pki/etcd/ca.key"))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := NewSigner(cert, key); err == nil {
		t.Error("NewSigner accepted another CA's key")
	}
	if _, err := NewSigner(cert, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: []byte("x")})); err == nil || strings.Contains(err.Error(), "eA") {
		t.Errorf("invalid key: got %v, want an error that does not quote the key", err)
	}
}
