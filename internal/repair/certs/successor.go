package certs

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/pem"
	"math/big"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/pki"
)

const (
	// backdate is how far in the past a new certificate's validity starts, so that a host with a
	// slow clock accepts it (kubeadm's CertificateBackdate).
	backdate = 5 * time.Minute
	// year is kubeadm's default certificate validity period.
	year = 365 * 24 * time.Hour
)

// Signer is a CA with its private key.
type Signer struct {
	Certificate *x509.Certificate
	key         crypto.Signer
}

// NewSigner parses a CA's certificates and private key from PEM. If several certificates match the
// key, it uses the one that expires last.
func NewSigner(certificates, key []byte) (Signer, error) {
	k, err := privateKey(key)
	if err != nil {
		return Signer{}, err
	}
	all, err := pki.ParsePEM(certificates)
	if err != nil {
		return Signer{}, i18n.Errorf("read CA: %w", err)
	}
	s := Signer{key: k}
	for _, c := range all {
		if c.IsCA && samePublic(k.Public(), c.PublicKey) && (s.Certificate == nil || c.NotAfter.After(s.Certificate.NotAfter)) {
			s.Certificate = c
		}
	}
	if s.Certificate == nil {
		return s, i18n.Errorf("read CA: the private key does not match the certificate")
	}
	return s, nil
}

// Lifetime returns the validity period for a replacement certificate: kubeadm's setting if there is
// one, and otherwise the old certificate's period, but at least a year. Up to 1.32, kubeadm started
// every certificate at its CA's NotBefore, so such a period is meaningless and a year is used.
func Lifetime(old, ca *x509.Certificate, kubeadm time.Duration) time.Duration {
	switch {
	case kubeadm > 0:
		return kubeadm
	case old.NotBefore.Equal(ca.NotBefore):
		return year
	}
	return max(year, old.NotAfter.Sub(old.NotBefore).Round(time.Hour))
}

// Successor issues a certificate with the subject, names and usages of old, for a new private key
// of the same type. It expires no later than the CA.
func (s Signer) Successor(old *x509.Certificate, now time.Time, lifetime time.Duration) (pki.Pair, error) {
	fail := func(err error) (pki.Pair, error) {
		return pki.Pair{}, i18n.Errorf("renew the certificate of %s: %w", old.Subject, err)
	}
	if now.After(s.Certificate.NotAfter) || now.Before(s.Certificate.NotBefore) {
		return fail(i18n.Errorf("its CA is only valid from %s to %s", s.Certificate.NotBefore.Format(time.DateOnly), s.Certificate.NotAfter.Format(time.DateOnly)))
	}
	key, err := generateKeyLike(old.PublicKey)
	if err != nil {
		return fail(err)
	}
	serial, err := rand.Int(rand.Reader, new(big.Int).Lsh(big.NewInt(1), 127))
	if err != nil {
		return fail(err)
	}
	end := now.Add(lifetime)
	if end.After(s.Certificate.NotAfter) {
		end = s.Certificate.NotAfter
	}
	template := &x509.Certificate{SerialNumber: serial, RawSubject: old.RawSubject, NotBefore: now.Add(-backdate), NotAfter: end, ExtraExtensions: slices.Clone(old.Extensions)}
	for _, own := range []asn1.ObjectIdentifier{{2, 5, 29, 14}, {2, 5, 29, 35}} { // subject and authority key identifiers (RFC 5280, 4.2.1)
		template.ExtraExtensions = slices.DeleteFunc(template.ExtraExtensions, func(e pkix.Extension) bool { return e.Id.Equal(own) })
	}
	der, err := x509.CreateCertificate(rand.Reader, template, s.Certificate, key.Public(), s.key)
	if err != nil {
		return fail(err)
	}
	private, err := keyPEM(key)
	if err != nil {
		return fail(err)
	}
	return pki.Pair{Cert: PEM(der), Key: private}, nil
}

// SelfSign replaces a certificate that a component generated itself, such as a kubelet's serving
// certificate. Like client-go's GenerateSelfSignedCertKey, it signs with a throwaway CA, whose
// certificate follows the new one in the result.
func SelfSign(old *x509.Certificate, now time.Time) (pki.Pair, error) {
	key, err := generateKeyLike(old.PublicKey)
	if err != nil {
		return pki.Pair{}, err
	}
	template := &x509.Certificate{SerialNumber: big.NewInt(now.UnixNano()), RawSubject: old.RawIssuer, NotBefore: now.Add(-backdate), NotAfter: now.Add(year), IsCA: true,
		BasicConstraintsValid: true, KeyUsage: x509.KeyUsageKeyEncipherment | x509.KeyUsageDigitalSignature | x509.KeyUsageCertSign}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		return pki.Pair{}, i18n.Errorf("renew the certificate of %s: %w", old.Subject, err)
	}
	ca, err := x509.ParseCertificate(der)
	if err != nil {
		return pki.Pair{}, err
	}
	p, err := Signer{ca, key}.Successor(old, now, year)
	p.Cert = append(p.Cert, PEM(der)...)
	return p, err
}

// generateKeyLike generates a private key of the same type and size as a public key.
func generateKeyLike(public any) (crypto.Signer, error) {
	switch k := public.(type) {
	case *rsa.PublicKey:
		return rsa.GenerateKey(rand.Reader, max(2048, k.N.BitLen()))
	case *ecdsa.PublicKey:
		return ecdsa.GenerateKey(k.Curve, rand.Reader)
	case ed25519.PublicKey:
		_, private, err := ed25519.GenerateKey(rand.Reader)
		return private, err
	}
	return nil, i18n.Errorf("unsupported key type %T", public)
}

// keyPEM encodes a private key as kubeadm does.
func keyPEM(key crypto.Signer) ([]byte, error) {
	switch k := key.(type) {
	case *rsa.PrivateKey:
		return pem.EncodeToMemory(&pem.Block{Type: "RSA PRIVATE KEY", Bytes: x509.MarshalPKCS1PrivateKey(k)}), nil
	case *ecdsa.PrivateKey:
		der, err := x509.MarshalECPrivateKey(k)
		return pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Bytes: der}), err
	}
	der, err := x509.MarshalPKCS8PrivateKey(key)
	return pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}), err
}

// errNoKey replaces the parser's errors, so that no error can quote a private key.
var errNoKey = i18n.Errorf("no valid private key found")

// privateKey parses the first private key in PEM data.
func privateKey(data []byte) (crypto.Signer, error) {
	for block, rest := pem.Decode(data); block != nil; block, rest = pem.Decode(rest) {
		var key any
		var err error
		switch block.Type {
		case "RSA PRIVATE KEY":
			key, err = x509.ParsePKCS1PrivateKey(block.Bytes)
		case "EC PRIVATE KEY":
			key, err = x509.ParseECPrivateKey(block.Bytes)
		case "PRIVATE KEY":
			key, err = x509.ParsePKCS8PrivateKey(block.Bytes)
		default:
			continue
		}
		if signer, ok := key.(crypto.Signer); ok && err == nil {
			return signer, nil
		}
		return nil, errNoKey
	}
	return nil, errNoKey
}

func samePublic(a, b any) bool {
	k, ok := a.(interface{ Equal(crypto.PublicKey) bool })
	return ok && k.Equal(b)
}

// Replace returns a PEM file with its first certificate and its key replaced. Other blocks, such as
// the rest of a chain, are kept. No key is added to a file that has none.
func Replace(file []byte, p pki.Pair) []byte {
	var out []byte
	first := true
	for block, rest := pem.Decode(file); block != nil; block, rest = pem.Decode(rest) {
		switch {
		case block.Type == "CERTIFICATE" && first:
			out, first = append(out, p.Cert...), false
		case strings.HasSuffix(block.Type, "PRIVATE KEY"):
			out = append(out, p.Key...)
		case block.Type == "EC PARAMETERS":
			// These belong to the old key.
		default:
			out = append(out, pem.EncodeToMemory(block)...)
		}
	}
	return out
}
