package certs

import (
	"bytes"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/pem"
	"fmt"
	"net"
	"slices"

	"github.com/salvor-project/salvor/internal/pki"
)

// AddNames returns a PEM file whose first certificate has more subject alternative names. Its
// key, subject, usages and validity stay the same, as does the rest of the file.
func (s Signer) AddNames(file []byte, names []string) ([]byte, error) {
	all, err := pki.ParsePEM(file)
	if err != nil {
		return nil, err
	}
	old := all[0]
	template := &x509.Certificate{RawSubject: old.RawSubject, NotBefore: old.NotBefore, NotAfter: old.NotAfter,
		DNSNames: old.DNSNames, IPAddresses: old.IPAddresses, URIs: old.URIs, EmailAddresses: old.EmailAddresses}
	template.ExtraExtensions = slices.DeleteFunc(old.Extensions, func(e pkix.Extension) bool {
		return e.Id.Equal(asn1.ObjectIdentifier{2, 5, 29, 17}) // subjectAltName (RFC 5280, 4.2.1.6)
	})
	for _, name := range names {
		if ip := net.ParseIP(name); ip != nil {
			template.IPAddresses = append(template.IPAddresses, ip)
		} else {
			template.DNSNames = append(template.DNSNames, name)
		}
	}
	der, err := x509.CreateCertificate(rand.Reader, template, s.Certificate, old.PublicKey, s.key)
	if err != nil {
		return nil, fmt.Errorf("add names to the certificate of %s: %w", old.Subject, err)
	}
	var out []byte
	for block, rest := pem.Decode(file); block != nil; block, rest = pem.Decode(rest) {
		if bytes.Equal(block.Bytes, old.Raw) {
			block.Bytes = der
		}
		out = append(out, pem.EncodeToMemory(block)...)
	}
	return out, nil
}
