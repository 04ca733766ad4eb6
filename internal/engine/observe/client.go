package observe

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"os"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/pki"
	"github.com/salvor-project/salvor/internal/etcd"
)

// clientProblem tells whether the files with which Salvor asks etcd fit
// together and fit to the members of this host, as far as the files can tell.
// A member that refuses Salvor's own certificate must not be taken for one
// that does not answer. Nothing that was found is nil.
func clientProblem(cfg cluster.Config, host string, now time.Time) error {
	files := cfg.Client
	mine := slices.ContainsFunc(cfg.Members, func(m cluster.Member) bool { return m.Host == host })
	if files == (cluster.TLS{}) || !mine {
		return nil
	}
	if _, err := etcd.Password(files); err != nil {
		return err
	}
	var trusted []*x509.Certificate
	if files.CA != "" {
		var err error
		if trusted, err = authorities(files.CA); err != nil {
			return err
		}
	}
	var own *tls.Certificate
	if files.Cert != "" || files.Key != "" {
		pair, err := tls.LoadX509KeyPair(files.Cert, files.Key)
		if err != nil {
			return i18n.Errorf("read client certificate %s with key %s: %w", files.Cert, files.Key, err)
		}
		own = &pair
		if leaf := pair.Leaf; now.After(leaf.NotAfter) || now.Before(leaf.NotBefore) {
			return i18n.Errorf("the client certificate %s is valid from %s to %s, and it is %s", files.Cert,
				leaf.NotBefore.UTC().Format(time.RFC3339), leaf.NotAfter.UTC().Format(time.RFC3339), now.UTC().Format(time.RFC3339))
		}
	}
	for _, m := range cfg.Members {
		if m.Host != host {
			continue
		}
		if err := mismatch(files, own, trusted, m); err != nil {
			return err
		}
	}
	return nil
}

// mismatch holds the client's files against one member's. What the
// configuration does not name, or cannot be read, is no mismatch. Validity in
// time is judged elsewhere.
func mismatch(files cluster.TLS, own *tls.Certificate, trusted []*x509.Certificate, m cluster.Member) error {
	if theirs, err := authorities(m.Certificates.CA); err == nil && own != nil {
		if err := verify(own.Certificate, theirs, x509.ExtKeyUsageClientAuth); err != nil {
			return i18n.Errorf("%s trusts %s, which did not issue the client certificate %s: %w", m.Name, m.Certificates.CA, files.Cert, err)
		}
	}
	if chain, err := chainOf(m.Certificates.Server); err == nil && trusted != nil {
		if err := verify(chain, trusted, x509.ExtKeyUsageServerAuth); err != nil {
			return i18n.Errorf("the client authority %s did not issue the server certificate %s of %s: %w", files.CA, m.Certificates.Server, m.Name, err)
		}
	}
	return nil
}

func verify(chain [][]byte, roots []*x509.Certificate, use x509.ExtKeyUsage) error {
	leaf, err := x509.ParseCertificate(chain[0])
	if err != nil {
		return err
	}
	all := []*x509.Certificate{leaf}
	for _, der := range chain[1:] {
		if c, err := x509.ParseCertificate(der); err == nil {
			all = append(all, c)
		}
	}
	switch {
	case !pki.SignedBy(all, roots):
		return i18n.Errorf("it did not sign it")
	case !pki.MadeFor(leaf, use):
		return i18n.Errorf("it is not made for that use")
	}
	return nil
}

func authorities(path string) ([]*x509.Certificate, error) {
	b, err := os.ReadFile(path)
	if err != nil {
		return nil, i18n.Errorf("read certificate authority: %w", err)
	}
	all, err := pki.ParsePEM(b)
	if err != nil {
		return nil, i18n.Errorf("read certificate authority %s: %w", path, err)
	}
	return all, nil
}

func pool(path string) (*x509.CertPool, error) {
	b, err := os.ReadFile(path)
	if err != nil {
		return nil, i18n.Errorf("read certificate authority: %w", err)
	}
	p := x509.NewCertPool()
	if !p.AppendCertsFromPEM(b) {
		return nil, i18n.Errorf("read certificate authority %s: it holds no PEM certificate", path)
	}
	return p, nil
}

func chainOf(path string) ([][]byte, error) {
	b, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	var chain [][]byte
	for block, rest := pem.Decode(b); block != nil; block, rest = pem.Decode(rest) {
		if block.Type == "CERTIFICATE" {
			chain = append(chain, block.Bytes)
		}
	}
	if len(chain) == 0 {
		return nil, i18n.Errorf("%s holds no PEM certificate", path)
	}
	return chain, nil
}
