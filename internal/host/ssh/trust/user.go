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

// Certified gives what a user can show for a private key: the certificate in
// FILE-cert.pub, as ssh finds it, and those of the same key that an agent holds,
// before the key itself. The error is of a certificate file that cannot be used; the
// rest counts all the same.
func Certified(key ssh.Signer, file string, held []ssh.Signer) ([]ssh.Signer, error) {
	var all []ssh.Signer
	name := file + "-cert.pub"
	cert, err := read(name)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		err = nil
	case err == nil:
		var s ssh.Signer
		if s, err = ssh.NewCertSigner(cert, key); err == nil {
			all = append(all, s)
		} else {
			err = i18n.Errorf("use the certificate %s with the key %s: %w", name, file, err)
		}
	}
	for _, h := range held {
		if c := certificate(h.PublicKey()); c != nil && bytes.Equal(c.Key.Marshal(), key.PublicKey().Marshal()) {
			all = append(all, h)
		}
	}
	return append(all, key), err
}

func read(name string) (*ssh.Certificate, error) {
	b, err := os.ReadFile(name)
	if err != nil {
		return nil, i18n.Errorf("read the certificate: %w", err)
	}
	key, _, _, _, err := ssh.ParseAuthorizedKey(b)
	if err != nil {
		return nil, i18n.Errorf("read the certificate %s: %w", name, err)
	}
	if cert, ok := key.(*ssh.Certificate); ok {
		return cert, nil
	}
	return nil, i18n.Errorf("read the certificate %s: it is a plain key", name)
}

// certificate gives a key as a certificate, if it is one: an agent's keys are only
// bytes with a name.
func certificate(key ssh.PublicKey) *ssh.Certificate {
	parsed, err := ssh.ParsePublicKey(key.Marshal())
	if err != nil {
		return nil
	}
	cert, ok := parsed.(*ssh.Certificate)
	if !ok {
		return nil
	}
	return cert
}

// Ends gives until when a user's certificate counts; false for a plain key, and for a
// certificate without an end.
func Ends(key ssh.PublicKey) (time.Time, bool) {
	c := certificate(key)
	if c == nil || c.ValidBefore == ssh.CertTimeInfinity || c.ValidBefore > 1<<40 {
		return time.Time{}, false
	}
	return time.Unix(int64(c.ValidBefore), 0), true
}
