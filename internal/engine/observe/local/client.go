package local

import (
	"crypto/tls"
	"crypto/x509"
	"os"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/pki"
	"github.com/salvor-project/salvor/internal/etcd"
)

// clientProblem checks that Salvor's etcd client files are consistent with each other and with the
// members on this host, as far as the files alone can show. This keeps a member that rejects Salvor's
// certificate from being mistaken for one that is down. It returns nil if it finds no problem.
func clientProblem(cfg cluster.Config, host string, now time.Time) error {
	files := cfg.Client
	if files == (cluster.TLS{}) || !cfg.HasMember(host) {
		return nil
	}
	if _, err := etcd.Password(files); err != nil {
		return err
	}
	var trusted []*x509.Certificate
	if files.CA != "" {
		var err error
		if trusted, err = readCertificates(files.CA); err != nil {
			return err
		}
	}
	var clientChain []*x509.Certificate
	if files.Cert != "" || files.Key != "" {
		pair, err := tls.LoadX509KeyPair(files.Cert, files.Key)
		if err != nil {
			return i18n.Errorf("read client certificate %s with key %s: %w", files.Cert, files.Key, err)
		}
		clientChain, _ = readCertificates(files.Cert)
		if leaf := pair.Leaf; now.After(leaf.NotAfter) || now.Before(leaf.NotBefore) {
			return i18n.Errorf("client certificate %s is valid from %s to %s, but the current time is %s", files.Cert,
				leaf.NotBefore.UTC().Format(time.RFC3339), leaf.NotAfter.UTC().Format(time.RFC3339), now.UTC().Format(time.RFC3339))
		}
	}
	here, _ := localHostOf(cfg, host)
	for _, m := range here.members() {
		if err := checkAgainstMember(files, clientChain, trusted, m); err != nil {
			return err
		}
	}
	return nil
}

// checkAgainstMember checks the client's certificate and CA against those of one member. A file that is not
// configured or cannot be read is not a mismatch. Validity periods are checked elsewhere.
func checkAgainstMember(files cluster.TLS, clientChain []*x509.Certificate, trusted []*x509.Certificate, m cluster.Member) error {
	if memberCAs, err := readCertificates(m.Certificates.CA); err == nil && clientChain != nil {
		if err := verify(clientChain, memberCAs, x509.ExtKeyUsageClientAuth); err != nil {
			return i18n.Errorf("%s trusts %s, which did not issue the client certificate %s: %w", m.Name, m.Certificates.CA, files.Cert, err)
		}
	}
	if chain, err := readCertificates(m.Certificates.Server); err == nil && trusted != nil {
		if err := verify(chain, trusted, x509.ExtKeyUsageServerAuth); err != nil {
			return i18n.Errorf("the client's CA %s did not issue the server certificate %s of %s: %w", files.CA, m.Certificates.Server, m.Name, err)
		}
	}
	return nil
}

// verify checks that one of the roots signed a chain, and that its leaf permits the use.
func verify(chain, roots []*x509.Certificate, use x509.ExtKeyUsage) error {
	switch {
	case !pki.SignedBy(chain, roots):
		return i18n.Errorf("the signature does not match the CA")
	case !pki.AllowsUsage(chain[0], use):
		return i18n.Errorf("the certificate's extended key usage does not allow this use")
	}
	return nil
}

// readCertificates reads a PEM file. Its errors are worded for the CA file, because only those are reported.
func readCertificates(path string) ([]*x509.Certificate, error) {
	b, err := os.ReadFile(path)
	if err != nil {
		return nil, i18n.Errorf("read CA certificate: %w", err)
	}
	all, err := pki.ParsePEM(b)
	if err != nil {
		return nil, i18n.Errorf("read CA certificate %s: %w", path, err)
	}
	return all, nil
}
