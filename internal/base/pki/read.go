// Package pki reads, checks and issues the X.509 certificates of a control
// plane. It never prints or returns a private key that it read.
package pki

import (
	"crypto/sha256"
	"crypto/x509"
	"encoding/hex"
	"encoding/pem"
	"io"
	"os"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// maxPEM limits the size of a certificate file. Any real CA bundle is far smaller; the limit guards
// against a path that points to something like a disk image.
const maxPEM = 4 << 20

// Read returns the certificates in a PEM file in order, and records use in each. Other PEM blocks,
// such as keys, are skipped. A file without certificates is an error, so that an emptied file is
// not mistaken for one in which nothing has expired.
func Read(path, use string) ([]cluster.Certificate, error) {
	data, err := readBounded(path)
	if err != nil {
		return nil, i18n.Errorf("read certificate: %w", err)
	}
	var found []cluster.Certificate
	for block, rest := pem.Decode(data); block != nil; block, rest = pem.Decode(rest) {
		if block.Type != "CERTIFICATE" {
			continue
		}
		c, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			return nil, i18n.Errorf("read certificate %d of %s: %w", len(found)+1, path, err)
		}
		found = append(found, Describe(c, path, use))
	}
	if len(found) == 0 {
		return nil, i18n.Errorf("read certificate %s: no PEM certificate in the file (%d {byte|bytes})", path, len(data))
	}
	return found, nil
}

func readBounded(path string) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	if info, err := f.Stat(); err == nil && !info.Mode().IsRegular() {
		return nil, i18n.Errorf("%s is not a regular file", path)
	}
	data, err := io.ReadAll(io.LimitReader(f, maxPEM+1))
	if err != nil {
		return nil, err
	}
	if len(data) > maxPEM {
		return nil, i18n.Errorf("%s is larger than %d MiB, too large for a certificate file", path, maxPEM>>20)
	}
	return data, nil
}

// Describe converts a parsed certificate to a cluster.Certificate.
func Describe(c *x509.Certificate, source, use string) cluster.Certificate {
	sum := sha256.Sum256(c.Raw)
	d := cluster.Certificate{
		Source: source, Use: use,
		Subject: c.Subject.String(), Issuer: c.Issuer.String(), Serial: c.SerialNumber.Text(16),
		NotBefore: c.NotBefore.UTC(), NotAfter: c.NotAfter.UTC(),
		DNSNames: c.DNSNames, SHA256: hex.EncodeToString(sum[:]),
	}
	for _, ip := range c.IPAddresses {
		d.IPs = append(d.IPs, ip.String())
	}
	return d
}
