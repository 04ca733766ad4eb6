package certs

import (
	"bytes"
	"cmp"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/pem"
	"net"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/pki"
)

// MissingNames returns the new addresses that a certificate lacks although it has the old ones.
func MissingNames(c *x509.Certificate, moves cluster.Moves) (out []string) {
	has := func(name string) bool {
		return slices.Contains(c.DNSNames, name) || slices.ContainsFunc(c.IPAddresses, func(ip net.IP) bool { return ip.String() == name })
	}
	for _, m := range moves {
		if has(m.From) && !has(m.To) {
			out = append(out, m.To)
		}
	}
	return out
}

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
	template.ExtraExtensions = withoutNames(old.Extensions)
	for _, name := range names {
		if ip := net.ParseIP(name); ip != nil {
			template.IPAddresses = append(template.IPAddresses, ip)
		} else {
			template.DNSNames = append(template.DNSNames, name)
		}
	}
	der, err := x509.CreateCertificate(rand.Reader, template, s.Certificate, old.PublicKey, s.key)
	if err != nil {
		return nil, i18n.Errorf("add names to the certificate of %s: %w", old.Subject, err)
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

// Sibling issues a certificate like another host's, for a new key. rename supplies the new
// common name, and the alternative names to add.
func (s Signer) Sibling(model *x509.Certificate, rename map[string]string, now time.Time) (pki.Pair, error) {
	template, subject := *model, model.Subject
	subject.CommonName = cmp.Or(rename[subject.CommonName], subject.CommonName)
	var err error
	if template.RawSubject, err = asn1.Marshal(subject.ToRDNSequence()); err != nil {
		return pki.Pair{}, err
	}
	template.Extensions = withoutNames(model.Extensions)
	p, err := s.Successor(&template, now, Lifetime(model, s.Certificate, 0))
	names := slices.Clone(model.DNSNames)
	for _, ip := range model.IPAddresses {
		names = append(names, ip.String())
	}
	if err != nil || len(names) == 0 {
		return p, err
	}
	for _, name := range slices.Clone(names) {
		if to := rename[name]; to != "" && !slices.Contains(names, to) {
			names = append(names, to) // the other name may be the API endpoint, so it stays
		}
	}
	p.Cert, err = s.AddNames(p.Cert, names)
	return p, err
}

// withoutNames returns extensions without subjectAltName (RFC 5280, 4.2.1.6).
func withoutNames(all []pkix.Extension) []pkix.Extension {
	return slices.DeleteFunc(slices.Clone(all), func(e pkix.Extension) bool { return e.Id.Equal(asn1.ObjectIdentifier{2, 5, 29, 17}) })
}

// Issue signs a certificate for a new key, valid for a year. With alternative names it is a server's,
// and otherwise a client's.
func (s Signer) Issue(subject pkix.Name, names []string, now time.Time) (pki.Pair, error) {
	template := &x509.Certificate{Subject: subject, BasicConstraintsValid: true,
		KeyUsage: x509.KeyUsageDigitalSignature | x509.KeyUsageKeyEncipherment, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}}
	if len(names) > 0 {
		template.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}
	}
	der, err := x509.CreateCertificate(rand.Reader, template, s.Certificate, s.key.Public(), s.key) // only a model, which is never valid
	if err != nil {
		return pki.Pair{}, err
	}
	model, err := x509.ParseCertificate(der)
	if err != nil {
		return pki.Pair{}, err
	}
	p, err := s.Successor(model, now, year)
	if err == nil && len(names) > 0 {
		p.Cert, err = s.AddNames(p.Cert, names)
	}
	return p, err
}
