package certs

import (
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/pki"
)

// NewCA creates a root CA to replace old. It is valid for ten years and has the same key type. Its
// common name includes the creation time, to distinguish it from the old CA.
func NewCA(old *x509.Certificate, now time.Time) (pki.Pair, error) {
	key, err := generateKeyLike(old.PublicKey)
	if err != nil {
		return pki.Pair{}, err
	}
	name, _, _ := strings.Cut(old.Subject.CommonName, " of 2") // drops the time that an earlier call added
	c := &x509.Certificate{Subject: pkix.Name{CommonName: name + " of " + now.UTC().Format(time.DateTime), Organization: old.Subject.Organization},
		NotBefore: now.Add(-backdate), NotAfter: now.Add(10 * year), IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageDigitalSignature | x509.KeyUsageCertSign}
	der, err := x509.CreateCertificate(rand.Reader, c, c, key.Public(), key)
	private, keyErr := keyPEM(key)
	return pki.Pair{Cert: PEM(der), Key: private}, errors.Join(err, keyErr)
}

// CrossSign signs another CA's certificate, so that clients that trust only s accept that CA's servers.
func (s Signer) CrossSign(ca *x509.Certificate) ([]byte, error) {
	c := &x509.Certificate{RawSubject: ca.RawSubject, SubjectKeyId: ca.SubjectKeyId, NotBefore: ca.NotBefore, NotAfter: s.Certificate.NotAfter,
		IsCA: true, BasicConstraintsValid: true, KeyUsage: ca.KeyUsage}
	der, err := x509.CreateCertificate(rand.Reader, c, s.Certificate, ca.PublicKey, s.key)
	return PEM(der), err
}

// PEM encodes a DER certificate as PEM.
func PEM(der []byte) []byte { return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}) }

// HoldsKey reports whether a PEM file contains the private key of c.
func HoldsKey(file []byte, c *x509.Certificate) bool {
	key, err := privateKey(file)
	return err == nil && samePublic(key.Public(), c.PublicKey)
}

// NewKey generates a private key of the same type as like. Both are PEM.
func NewKey(like []byte) ([]byte, error) {
	key, err := privateKey(like)
	if err == nil {
		key, err = generateKeyLike(key.Public())
	}
	if err != nil {
		return nil, err
	}
	return keyPEM(key)
}

// PublicKey returns the public key of a private key. Both are PEM.
func PublicKey(private []byte) ([]byte, error) {
	key, err := privateKey(private)
	if err != nil {
		return nil, err
	}
	der, err := x509.MarshalPKIXPublicKey(key.Public())
	return pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: der}), err
}
