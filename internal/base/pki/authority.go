package pki

import (
	"cmp"
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"math/big"
	"net"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// Authority is a certificate authority whose key is held in memory.
type Authority struct {
	cert *x509.Certificate
	key  crypto.PrivateKey
	pem  []byte
}

// Use is the purpose of a leaf certificate.
type Use string

// The uses of a leaf certificate. As with kubeadm, Server and Peer certificates are also valid for
// client authentication, because an etcd member makes outgoing connections with both.
const (
	Server Use = "server"
	Peer   Use = "peer"
	Client Use = "client"
)

// Request describes one leaf certificate.
type Request struct {
	Use        Use
	CommonName string
	// Organizations become the user's groups in Kubernetes.
	Organizations []string
	// Hosts are DNS names and IP addresses.
	Hosts               []string
	NotBefore, NotAfter time.Time
}

// Pair is a certificate and its private key, both PEM.
type Pair struct{ Cert, Key []byte }

// NewAuthority creates a CA that is valid from ten years before now until ten years after, so that it
// can also issue certificates that have already expired.
func NewAuthority(commonName string, now time.Time) (*Authority, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, i18n.Errorf("generate CA key: %w", err)
	}
	serial, err := newSerial()
	if err != nil {
		return nil, err
	}
	template := &x509.Certificate{
		SerialNumber: serial, Subject: pkix.Name{CommonName: commonName},
		NotBefore: now.AddDate(-10, 0, 0), NotAfter: now.AddDate(10, 0, 0),
		KeyUsage:              x509.KeyUsageCertSign | x509.KeyUsageCRLSign | x509.KeyUsageDigitalSignature,
		BasicConstraintsValid: true, IsCA: true,
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, &key.PublicKey, key)
	if err != nil {
		return nil, i18n.Errorf("create CA %q: %w", commonName, err)
	}
	cert, err := x509.ParseCertificate(der)
	if err != nil {
		return nil, i18n.Errorf("create CA %q: %w", commonName, err)
	}
	return &Authority{cert: cert, key: key, pem: encode("CERTIFICATE", der)}, nil
}

// LoadAuthority reads an existing CA. Of a bundle, it takes the certificate that belongs to the key.
func LoadAuthority(certPath, keyPath string) (*Authority, error) {
	bundle, certErr := readBounded(certPath)
	key, keyErr := readBounded(keyPath)
	certs, parseErr := ParsePEM(bundle)
	if err := cmp.Or(certErr, keyErr, parseErr); err != nil {
		return nil, i18n.Errorf("read CA %s: %w", certPath, err)
	}
	for _, cert := range certs {
		text := encode("CERTIFICATE", cert.Raw)
		if pair, err := tls.X509KeyPair(text, key); err == nil {
			return &Authority{cert: cert, key: pair.PrivateKey, pem: text}, nil
		}
	}
	return nil, i18n.Errorf("%s is not the key of the CA in %s", keyPath, certPath)
}

// Certificate returns the CA's certificate in PEM.
func (a *Authority) Certificate() []byte { return a.pem }

// Key returns the CA's private key in PEM.
func (a *Authority) Key() ([]byte, error) {
	private, err := x509.MarshalPKCS8PrivateKey(a.key)
	if err != nil {
		return nil, i18n.Errorf("encode key for %q: %w", a.cert.Subject.CommonName, err)
	}
	return encode("PRIVATE KEY", private), nil
}

// Issue generates a key and issues a certificate for it.
func (a *Authority) Issue(r Request) (Pair, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return Pair{}, i18n.Errorf("generate key for %q: %w", r.CommonName, err)
	}
	template, err := r.template()
	if err != nil {
		return Pair{}, err
	}
	der, err := x509.CreateCertificate(rand.Reader, template, a.cert, &key.PublicKey, a.key)
	if err != nil {
		return Pair{}, i18n.Errorf("issue certificate for %q: %w", r.CommonName, err)
	}
	private, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return Pair{}, i18n.Errorf("encode key for %q: %w", r.CommonName, err)
	}
	return Pair{Cert: encode("CERTIFICATE", der), Key: encode("PRIVATE KEY", private)}, nil
}

func (r Request) template() (*x509.Certificate, error) {
	if !r.NotAfter.After(r.NotBefore) {
		return nil, i18n.Errorf("issue certificate for %q: it would expire (%s) before it becomes valid (%s)",
			r.CommonName, r.NotAfter.Format(time.RFC3339), r.NotBefore.Format(time.RFC3339))
	}
	serial, err := newSerial()
	if err != nil {
		return nil, err
	}
	t := &x509.Certificate{
		SerialNumber: serial, Subject: pkix.Name{CommonName: r.CommonName, Organization: r.Organizations},
		NotBefore: r.NotBefore, NotAfter: r.NotAfter, KeyUsage: x509.KeyUsageDigitalSignature,
	}
	switch r.Use {
	case Server, Peer:
		t.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth}
	case Client:
		t.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}
	default:
		return nil, i18n.Errorf("issue certificate for %q: unknown use %q", r.CommonName, r.Use)
	}
	for _, h := range r.Hosts {
		if ip := net.ParseIP(h); ip != nil {
			t.IPAddresses = append(t.IPAddresses, ip)
		} else {
			t.DNSNames = append(t.DNSNames, h)
		}
	}
	return t, nil
}

func newSerial() (*big.Int, error) {
	n, err := rand.Int(rand.Reader, new(big.Int).Lsh(big.NewInt(1), 127))
	if err != nil {
		return nil, i18n.Errorf("generate serial number: %w", err)
	}
	return n, nil
}

func encode(kind string, der []byte) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der})
}
