package trust

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"time"

	"golang.org/x/crypto/ssh"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// Certified returns the signers to offer for a private key, in order: the certificate in
// FILE-cert.pub (where ssh looks for it), the agent's certificates for the same key, and the key
// itself. An error means that the certificate file is unusable. The other signers are still valid.
func Certified(key ssh.Signer, file string, agentKeys []ssh.Signer) ([]ssh.Signer, error) {
	var signers []ssh.Signer
	name := file + "-cert.pub"
	cert, err := readCertificate(name)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		err = nil
	case err == nil:
		var s ssh.Signer
		if s, err = ssh.NewCertSigner(cert, key); err == nil {
			signers = append(signers, s)
		} else {
			err = i18n.Errorf("use certificate %s with key %s: %w", name, file, err)
		}
	}
	for _, h := range agentKeys {
		if c := certificate(h.PublicKey()); c != nil && bytes.Equal(c.Key.Marshal(), key.PublicKey().Marshal()) {
			signers = append(signers, h)
		}
	}
	return append(signers, key), err
}

func readCertificate(name string) (*ssh.Certificate, error) {
	b, err := os.ReadFile(name)
	if err != nil {
		return nil, i18n.Errorf("read certificate: %w", err)
	}
	key, _, _, _, err := ssh.ParseAuthorizedKey(b)
	if err != nil {
		return nil, i18n.Errorf("read certificate %s: %w", name, err)
	}
	if cert, ok := key.(*ssh.Certificate); ok {
		return cert, nil
	}
	return nil, i18n.Errorf("read certificate %s: the file contains a plain key, not a certificate", name)
}

// certificate returns key as a certificate, or nil if it is not one. It parses the key again,
// because the agent returns keys as opaque blobs.
func certificate(key ssh.PublicKey) *ssh.Certificate {
	parsed, err := ssh.ParsePublicKey(key.Marshal())
	if err != nil {
		return nil
	}
	cert, _ := parsed.(*ssh.Certificate)
	return cert
}

// Expiry returns when a user certificate expires. It returns false for a plain key, and for a
// certificate that never expires.
func Expiry(key ssh.PublicKey) (time.Time, bool) {
	c := certificate(key)
	if c == nil || c.ValidBefore > 1<<40 { // ssh.CertTimeInfinity, or thousands of years from now
		return time.Time{}, false
	}
	return time.Unix(int64(c.ValidBefore), 0), true
}
