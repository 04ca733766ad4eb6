package rotate

import (
	"bytes"
	"crypto/x509"
	"encoding/base64"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/pki"
	"github.com/salvor-project/salvor/internal/kube/kubeconfig"
	"github.com/salvor-project/salvor/internal/repair/certs"
	"github.com/salvor-project/salvor/internal/vault/bundle"
)

// Swap returns a CA bundle with the old CAs replaced by with. A bundle that contains none of them is
// returned unchanged. CAs are compared by public key, which a renewal does not change.
func Swap(pemData []byte, old []*x509.Certificate, with []byte) []byte {
	all := parseCAs(pemData)
	if !slices.ContainsFunc(all, func(c *x509.Certificate) bool { return containsCA(old, c) }) {
		return pemData
	}
	out := slices.Clone(with)
	for _, c := range all {
		if !containsCA(old, c) && !containsCA(parseCAs(with), c) {
			out = append(out, certs.PEM(c.Raw)...)
		}
	}
	return out
}

// parseCAs returns the certificates in a CA bundle, or nil for any other file.
func parseCAs(data []byte) []*x509.Certificate {
	if all, err := pki.ParsePEM(data); err == nil && all[0].IsCA {
		return all
	}
	return nil
}

func containsCA(all []*x509.Certificate, c *x509.Certificate) bool {
	return slices.ContainsFunc(all, func(x *x509.Certificate) bool {
		return bytes.Equal(x.RawSubjectPublicKeyInfo, c.RawSubjectPublicKeyInfo)
	})
}

// swapEmbedded applies Swap to the bundles embedded in a kubeconfig, preserving its formatting.
func swapEmbedded(text []byte, old []*x509.Certificate, with []byte) []byte {
	field := regexp.MustCompile(`(certificate-authority-data"?:\s*["']?)([A-Za-z0-9+/=]+)`)
	return field.ReplaceAllFunc(text, func(match []byte) []byte {
		parts := field.FindSubmatch(match)
		was, err := base64.StdEncoding.DecodeString(string(parts[2]))
		if err != nil {
			return match
		}
		return base64.StdEncoding.AppendEncode(slices.Clone(parts[1]), Swap(was, old, with))
	})
}

// replaceTrustedCAs replaces the old CAs in all of a host's bundles and kubeconfigs.
func (m *HostFiles) replaceTrustedCAs(old []*x509.Certificate, with []byte) {
	for _, f := range m.Files {
		m.set(f.Path, swapEmbedded(Swap(f.Data, old, with), old, with))
	}
}

// keyOf returns the path of a certificate's key, preferring one named like beside, or "".
func (m *HostFiles) keyOf(c *x509.Certificate, beside string) (path string) {
	for _, f := range m.Files {
		if (path == "" || strings.HasPrefix(f.Path, stem(beside)+".")) && certs.HoldsKey(f.Data, c) {
			path = f.Path
		}
	}
	return path
}

func stem(path string) string { return strings.TrimSuffix(path, filepath.Ext(path)) }

// leafCertificate returns the non-CA certificate in a file or kubeconfig, or nil if there is none.
func leafCertificate(f bundle.File) (c *x509.Certificate, embedded bool) {
	data := f.Data
	if access, err := kubeconfig.Read(f.Path, f.Data); err == nil && len(access.Client) > 0 {
		data, embedded = access.Client, true
	}
	if all, err := pki.ParsePEM(data); err == nil && !all[0].IsCA {
		c = all[0]
	}
	return c, embedded
}

// reissuer reissues the certificates that the old CAs signed.
type reissuer struct {
	old    []*x509.Certificate
	signer certs.Signer
	now    time.Time
	// clientsOnly skips server certificates. serverChain is appended to each server certificate.
	clientsOnly bool
	serverChain []byte
}

func (i reissuer) shouldReissue(c *x509.Certificate) bool {
	return c != nil && !(i.clientsOnly && isServerCertificate(c)) && slices.ContainsFunc(i.old, func(ca *x509.Certificate) bool { return c.CheckSignatureFrom(ca) == nil })
}

func isServerCertificate(c *x509.Certificate) bool {
	return slices.Contains(c.ExtKeyUsage, x509.ExtKeyUsageServerAuth)
}

// apply reissues the matching certificates on a host, with new keys.
func (i reissuer) apply(m *HostFiles) error {
	before := HostFiles{Files: slices.Clone(m.Files)}
	for _, f := range before.Files {
		c, embedded := leafCertificate(f)
		if !i.shouldReissue(c) {
			continue
		}
		p, err := i.signer.Successor(c, i.now, certs.Lifetime(c, i.old[0], 0))
		if err != nil {
			return err
		}
		if isServerCertificate(c) {
			p.Cert = append(p.Cert, i.serverChain...)
		}
		switch key := before.keyOf(c, f.Path); {
		case embedded:
			if f.Data, err = kubeconfig.Renew(f.Path, f.Data, p.Cert, p.Key); err != nil {
				return err
			}
			m.set(f.Path, f.Data)
		case certs.HoldsKey(f.Data, c):
			m.set(f.Path, append(p.Cert, p.Key...))
		case key == "": // the key is not here, so the certificate belongs to another host
		case !certs.HoldsKey(m.file(key).Data, c):
			return i18n.Errorf("%s shares the key %s with another certificate: move the unused one away", f.Path, key)
		default:
			m.set(key, p.Key)
			m.set(f.Path, p.Cert)
		}
	}
	return nil
}
