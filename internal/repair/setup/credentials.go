package setup

import (
	"bytes"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"regexp"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/pki"
)

// embeddedData matches a field of a kubeconfig that holds PEM in base64.
var embeddedData = regexp.MustCompile(`(?m)^(\s*(client-certificate|client-key|certificate-authority)-data:[ \t]*)(\S+)`)

// IsPEM reports whether the file is a certificate or a key, or is named like one.
func (i Item) IsPEM() bool {
	startsWithKey := bytes.HasPrefix(bytes.TrimSpace(i.Data), []byte("-----BEGIN "))
	isConfiguration := configurationName.MatchString(i.Name) // it may quote a CA
	return startsWithKey || strings.HasSuffix(i.Name, ".pem") || !isConfiguration && bytes.Contains(i.Data, []byte("-----BEGIN "))
}

// IsKubeconfig reports whether the file embeds or names a CA as a kubeconfig does.
func (i Item) IsKubeconfig() bool { return bytes.Contains(i.Data, []byte(" certificate-authority")) }

// Credential returns the certificates and keys of a PEM file, or the client's that a kubeconfig embeds.
func (i Item) Credential() []byte {
	if i.IsPEM() {
		return i.Data
	}
	return slices.Concat(i.embedded("client-certificate"), i.embedded("client-key"))
}

func (i Item) embedded(field string) []byte {
	for _, m := range embeddedData.FindAllSubmatch(i.Data, -1) {
		if string(m[2]) == field {
			data, _ := base64.StdEncoding.DecodeString(string(m[3])) // the rest of a damaged value is no credential
			return append(data, '\n')
		}
	}
	return nil
}

// WithClient returns a kubeconfig with another client certificate and key.
func (i Item) WithClient(pair pki.Pair) Item {
	return i.With(embeddedData.ReplaceAllFunc(i.Data, func(line []byte) []byte {
		m := embeddedData.FindSubmatch(line)
		data, isClient := map[string][]byte{"client-certificate": pair.Cert, "client-key": pair.Key}[string(m[2])]
		if !isClient {
			return line
		}
		return base64.StdEncoding.AppendEncode(slices.Clone(m[1]), data)
	}))
}

// Certificate returns the first certificate of Credential, or nil.
func (i Item) Certificate() *x509.Certificate {
	all, _ := pki.ParsePEM(i.Credential()) // most files have none
	if len(all) == 0 {
		return nil
	}
	return all[0]
}

// IsCA reports whether the file begins with a CA's certificate.
func (i Item) IsCA() bool { return i.IsPEM() && i.Certificate() != nil && i.Certificate().IsCA }

// Fits reports whether key has the private key of the file's certificate.
func (i Item) Fits(key Item) bool {
	for block, rest := pem.Decode(key.Credential()); block != nil; block, rest = pem.Decode(rest) {
		if strings.HasSuffix(block.Type, "PRIVATE KEY") {
			fits, _ := pki.KeyMatches(i.Credential(), pem.EncodeToMemory(block))
			return fits
		}
	}
	return false
}

// IsIntact reports whether a PEM file has a complete block.
func (i Item) IsIntact() bool {
	block, _ := pem.Decode(i.Data)
	return block != nil
}

// Renewed returns a good kubeconfig with the current client certificate, if that is a renewal of its
// own: for the same user, from the same CA, and valid for at least as long. Otherwise it returns Good.
func (v Versions) Renewed() Item {
	good, now := v.Good.Certificate(), v.Now.Certificate()
	if v.Good.IsPEM() || good == nil || now == nil || !v.Now.Fits(v.Now) {
		return v.Good
	}
	sameIssuer := SameIssuer(good, now)
	if trusted, err := pki.ParsePEM(v.Good.embedded("certificate-authority")); err == nil && pki.SignedBy([]*x509.Certificate{good}, trusted) {
		sameIssuer = pki.SignedBy([]*x509.Certificate{now}, trusted)
	}
	if !sameIssuer || good.Subject.CommonName != now.Subject.CommonName || now.NotAfter.Before(good.NotAfter) {
		return v.Good
	}
	decoded := func(field string) []byte { return bytes.TrimSuffix(v.Now.embedded(field), []byte("\n")) }
	return v.Good.WithClient(pki.Pair{Cert: decoded("client-certificate"), Key: decoded("client-key")})
}

// SameIssuer reports whether two certificates name the same CA, for use if its certificate is not at hand.
// A CA that was generated again has the same name, but another key ID. Old ones have none.
func SameIssuer(a, b *x509.Certificate) bool {
	return bytes.Equal(a.RawIssuer, b.RawIssuer) && bytes.Equal(a.AuthorityKeyId, b.AuthorityKeyId)
}

// ReplacesCA reports whether a CA's file now trusts none of the keys that it did. A renewal keeps the
// key, and a rotation trusts both for a while.
func (v Versions) ReplacesCA() bool {
	if !v.Good.IsCA() || !v.Now.IsCA() {
		return false
	}
	good, _ := pki.ParsePEM(v.Good.Data)
	now, _ := pki.ParsePEM(v.Now.Data)
	return !slices.ContainsFunc(good, func(a *x509.Certificate) bool {
		return slices.ContainsFunc(now, func(b *x509.Certificate) bool {
			return bytes.Equal(a.RawSubjectPublicKeyInfo, b.RawSubjectPublicKeyInfo)
		})
	})
}

// ReplacedCAs returns the replaced CAs that had issued any of the host's own certificates.
func (h Host) ReplacedCAs(r Record) (replaced []Versions) {
	files := r.Files()
	for _, good := range files {
		if !good.IsPEM() {
			continue
		}
		v := Versions{good, h.File(good.Name)}
		issued := func(leaf Item) bool {
			ok, _ := pki.Issued(leaf.Credential(), good.Data)
			return ok && !leaf.IsCA()
		}
		if v.Differ() && v.ReplacesCA() && slices.ContainsFunc(files, issued) {
			replaced = append(replaced, v)
		}
	}
	return replaced
}
