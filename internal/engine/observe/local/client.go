package local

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

// clientProblem checks that Salvor's etcd client files are consistent with each other and with the
// members on this host, as far as the files alone can show. This keeps a member that rejects Salvor's
// certificate from being mistaken for one that is down. It returns nil if it finds no problem.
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
		if trusted, err = readCAs(files.CA); err != nil {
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
			return i18n.Errorf("client certificate %s is valid from %s to %s, but the current time is %s", files.Cert,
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

// mismatch checks the client's certificate and CA against those of one member. A file that is not
// configured or cannot be read is not a mismatch. Validity periods are checked elsewhere.
func mismatch(files cluster.TLS, own *tls.Certificate, trusted []*x509.Certificate, m cluster.Member) error {
	if theirs, err := readCAs(m.Certificates.CA); err == nil && own != nil {
		if err := verify(own.Certificate, theirs, x509.ExtKeyUsageClientAuth); err != nil {
			return i18n.Errorf("%s trusts %s, which did not issue the client certificate %s: %w", m.Name, m.Certificates.CA, files.Cert, err)
		}
	}
	if chain, err := chainOf(m.Certificates.Server); err == nil && trusted != nil {
		if err := verify(chain, trusted, x509.ExtKeyUsageServerAuth); err != nil {
			return i18n.Errorf("the client's CA %s did not issue the server certificate %s of %s: %w", files.CA, m.Certificates.Server, m.Name, err)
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
		return i18n.Errorf("the signature does not match the CA")
	case !pki.AllowsUsage(leaf, use):
		return i18n.Errorf("the certificate's extended key usage does not allow this use")
	}
	return nil
}

func readCAs(path string) ([]*x509.Certificate, error) {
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

func readCertPool(path string) (*x509.CertPool, error) {
	b, err := os.ReadFile(path)
	if err != nil {
		return nil, i18n.Errorf("read CA certificate: %w", err)
	}
	p := x509.NewCertPool()
	if !p.AppendCertsFromPEM(b) {
		return nil, i18n.Errorf("read CA certificate %s: no PEM certificate found", path)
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
		return nil, i18n.Errorf("no PEM certificate found in %s", path)
	}
	return chain, nil
}
