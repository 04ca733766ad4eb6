package sshtest

import (
	"crypto/ed25519"
	"crypto/rand"
	"os"
	"path/filepath"
	"testing"
	"time"

	"golang.org/x/crypto/ssh"
)

// CA signs certificates for tests.
type CA struct{ signer ssh.Signer }

// NewCA returns a CA with a new key.
func NewCA(t testing.TB) CA {
	t.Helper()
	_, private, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	s, err := ssh.NewSignerFromKey(private)
	if err != nil {
		t.Fatal(err)
	}
	return CA{s}
}

// Key returns the CA's public key in authorized_keys format.
func (ca CA) Key() string { return string(ssh.MarshalAuthorizedKey(ca.signer.PublicKey())) }

// Certify signs key for the given principals and expiry. It writes the certificate to
// FILE-cert.pub, where ssh looks for it. Kind is ssh.HostCert or ssh.UserCert.
func (ca CA) Certify(t testing.TB, file string, key ssh.PublicKey, kind uint32, until time.Time, names ...string) *ssh.Certificate {
	t.Helper()
	c := &ssh.Certificate{Key: key, CertType: kind, KeyId: filepath.Base(file), ValidPrincipals: names,
		ValidAfter: uint64(time.Now().Add(-48 * time.Hour).Unix()), ValidBefore: uint64(until.Unix())}
	if kind == ssh.UserCert {
		c.Extensions = map[string]string{"permit-pty": "", "permit-port-forwarding": ""}
	}
	if err := c.SignCert(rand.Reader, ca.signer); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(file+"-cert.pub", ssh.MarshalAuthorizedKey(c), 0o600); err != nil {
		t.Fatal(err)
	}
	return c
}
