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
	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/repair/certs"
	"github.com/salvor-project/salvor/internal/vault/bundle"
)

// Swap gives a bundle of CAs with others in the place of the old ones; the same where it
// has none of them. A CA is known by its key, which a renewed one keeps.
func Swap(pemData []byte, old []*x509.Certificate, with []byte) []byte {
	all := authorities(pemData)
	if !slices.ContainsFunc(all, func(c *x509.Certificate) bool { return among(old, c) }) {
		return pemData
	}
	out := slices.Clone(with)
	for _, c := range all {
		if !among(old, c) && !among(authorities(with), c) {
			out = append(out, certs.PEM(c.Raw)...)
		}
	}
	return out
}

// authorities gives none of a file that is no bundle of CAs.
func authorities(data []byte) []*x509.Certificate {
	if all, err := pki.ParsePEM(data); err == nil && all[0].IsCA {
		return all
	}
	return nil
}

func among(all []*x509.Certificate, c *x509.Certificate) bool {
	return slices.ContainsFunc(all, func(x *x509.Certificate) bool {
		return bytes.Equal(x.RawSubjectPublicKeyInfo, c.RawSubjectPublicKeyInfo)
	})
}

// swapEmbedded is Swap for the bundles in a kubeconfig, whose text stays as it is written.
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

// trust has all of a machine that trusts an old CA trust others.
func (m *Machine) trust(old []*x509.Certificate, with []byte) {
	for _, f := range m.Files {
		m.set(f.Path, swapEmbedded(Swap(f.Data, old, with), old, with))
	}
}

// keyOf gives the file with a certificate's key, the nearest by name; empty where there is none.
func (m *Machine) keyOf(c *x509.Certificate, beside string) (path string) {
	for _, f := range m.Files {
		if (path == "" || strings.HasPrefix(f.Path, stem(beside)+".")) && certs.HoldsKey(f.Data, c) {
			path = f.Path
		}
	}
	return path
}

func stem(path string) string { return strings.TrimSuffix(path, filepath.Ext(path)) }

// leaf is the certificate that a file or a kubeconfig shows; nil for any other file.
func leaf(f bundle.File) (c *x509.Certificate, embedded bool) {
	data := f.Data
	if access, err := kube.ReadKubeconfig(f.Path, f.Data); err == nil && len(access.Client) > 0 {
		data, embedded = access.Client, true
	}
	if all, err := pki.ParsePEM(data); err == nil && !all[0].IsCA {
		c = all[0]
	}
	return c, embedded
}

// issue is who signs in the place of old CAs.
type issue struct {
	old []*x509.Certificate
	by  certs.Signer
	now time.Time
	// clients leaves servers out; chain stands behind their certificates.
	clients bool
	chain   []byte
}

func (i issue) wants(c *x509.Certificate) bool {
	return c != nil && !(i.clients && serves(c)) && slices.ContainsFunc(i.old, func(ca *x509.Certificate) bool { return c.CheckSignatureFrom(ca) == nil })
}

func serves(c *x509.Certificate) bool {
	return slices.Contains(c.ExtKeyUsage, x509.ExtKeyUsageServerAuth)
}

// on gives all certificates of the old CAs on a machine successors, with new keys.
func (i issue) on(m *Machine) error {
	before := Machine{Files: slices.Clone(m.Files)}
	for _, f := range before.Files {
		c, embedded := leaf(f)
		if !i.wants(c) {
			continue
		}
		p, err := i.by.Successor(c, i.now, certs.Lifetime(c, i.old[0], 0))
		if err != nil {
			return err
		}
		if serves(c) {
			p.Cert = append(p.Cert, i.chain...)
		}
		switch key := before.keyOf(c, f.Path); {
		case embedded:
			if f.Data, err = kube.RenewKubeconfig(f.Path, f.Data, p.Cert, p.Key); err != nil {
				return err
			}
			m.set(f.Path, f.Data)
		case certs.HoldsKey(f.Data, c):
			m.set(f.Path, append(p.Cert, p.Key...))
		case key == "": // another machine's
		case !certs.HoldsKey(m.file(key).Data, c):
			return i18n.Errorf("%s shares the key %s with another certificate: move the one away that is not used", f.Path, key)
		default:
			m.set(key, p.Key)
			m.set(f.Path, p.Cert)
		}
	}
	return nil
}
