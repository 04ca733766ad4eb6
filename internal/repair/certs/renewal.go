package certs

import (
	"crypto/x509"
	"errors"
	"io/fs"
	"os"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/pki"
	"github.com/salvor-project/salvor/internal/kube/kubeconfig"
)

// ErrChanged is returned for a file that has changed since planning and does not contain a valid
// certificate.
var ErrChanged = i18n.Errorf("the file has changed since the plan was made: inspect it and make a new plan")

// File is the new content of a path.
type File struct {
	Path string
	Data []byte
}

// Done reports whether the certificate has been renewed, by Salvor or anything else. That is the
// case if the file has changed and holds a currently valid certificate that matches its key.
func (r Renewal) Done(now time.Time) (bool, error) {
	data, err := os.ReadFile(r.Path)
	if err != nil {
		return false, err
	}
	if digest(data) == r.Digest {
		return false, nil
	}
	c, err := r.certificate(data)
	if err != nil {
		return false, i18n.Errorf("%s: %w (%w)", r.Path, ErrChanged, err)
	}
	if now.Before(c.NotBefore) || now.After(c.NotAfter) {
		return false, i18n.Errorf("%s: %w", r.Path, ErrChanged)
	}
	if r.Key == "" { // a kubeconfig
		return true, nil
	}
	key, err := os.ReadFile(r.Key)
	if err != nil {
		return false, err
	}
	if !HoldsKey(key, c) {
		return false, i18n.Errorf("%s is not the key of %s: %w", r.Key, r.Path, ErrChanged)
	}
	return true, nil
}

// certificate parses the leaf certificate in the file's content, which is a kubeconfig if Key is empty.
func (r Renewal) certificate(data []byte) (*x509.Certificate, error) {
	if r.Key == "" {
		access, err := kubeconfig.Read(r.Path, data)
		if err != nil {
			return nil, err
		}
		data = access.Client
	}
	all, err := pki.ParsePEM(data)
	if err != nil {
		return nil, err
	}
	return all[0], nil
}

// Issue creates the replacement certificate and key. It runs on the certificate's own host or, if
// Old is set, on the signing host.
func (r Renewal) Issue(now time.Time) (pki.Pair, error) {
	old, err := x509.ParseCertificate(r.Old)
	if len(r.Old) == 0 {
		var data []byte
		if data, err = os.ReadFile(r.Path); err == nil {
			old, err = r.certificate(data)
		}
	}
	if err != nil {
		return pki.Pair{}, i18n.Errorf("renew %s: %w", r.Path, err)
	}
	if r.SelfSigned {
		return SelfSign(old, now)
	}
	cert, err := os.ReadFile(r.Signer)
	if err != nil {
		return pki.Pair{}, i18n.Errorf("renew %s: %w", r.Path, err)
	}
	key, err := os.ReadFile(r.SignerKey)
	if err != nil {
		return pki.Pair{}, i18n.Errorf("renew %s: %w", r.Path, err)
	}
	s, err := NewSigner(cert, key)
	if err != nil {
		return pki.Pair{}, i18n.Errorf("renew %s: %w", r.Path, err)
	}
	if old.CheckSignatureFrom(s.Certificate) != nil {
		return pki.Pair{}, i18n.Errorf("renew %s: it was not signed by %s", r.Path, r.Signer)
	}
	lifetime := Lifetime(old, s.Certificate, time.Duration(r.Lifetime))
	if r.CommonName != "" {
		if old, err = withCommonName(old, r.CommonName); err != nil {
			return pki.Pair{}, i18n.Errorf("issue a certificate for %s: %w", r.CommonName, err)
		}
	}
	return s.Successor(old, now, lifetime)
}

// Files returns the files to write for a new pair. The key comes first, so that a component that
// sees the new certificate also finds its key.
func (r Renewal) Files(p pki.Pair) ([]File, error) {
	data, err := os.ReadFile(r.Path)
	if err != nil {
		return nil, err
	}
	if digest(data) != r.Digest {
		return nil, i18n.Errorf("%s: %w", r.Path, ErrChanged)
	}
	switch r.Key {
	case "": // a kubeconfig
		renewed, err := kubeconfig.Renew(r.Path, data, p.Cert, p.Key)
		return []File{{r.Path, renewed}}, err
	case r.Path: // one file holds both
		return []File{{r.Path, Replace(data, p)}}, nil
	}
	key, err := os.ReadFile(r.Key)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	if _, err := privateKey(key); err != nil {
		key = p.Key // the key file is missing or invalid, so replace all of it
	}
	cert := p.Cert
	if !r.SelfSigned {
		cert = Replace(data, p)
	}
	return []File{{r.Key, Replace(key, p)}, {r.Path, cert}}, nil
}

// IssuedName returns the file name of a pair that another host issued for path.
func IssuedName(path string) string { return digest([]byte(path))[:16] + ".pem" }

// SplitPair parses a certificate and its key from one file.
func SplitPair(data []byte) (pki.Pair, error) {
	all, err := pki.ParsePEM(data)
	if err != nil {
		return pki.Pair{}, err
	}
	key, err := privateKey(data)
	if err != nil {
		return pki.Pair{}, err
	}
	if !samePublic(key.Public(), all[0].PublicKey) {
		return pki.Pair{}, i18n.Errorf("private key does not match the certificate")
	}
	private, err := keyPEM(key)
	return pki.Pair{Cert: PEM(all[0].Raw), Key: private}, err
}
