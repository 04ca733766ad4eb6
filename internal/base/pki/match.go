package pki

import (
	"crypto"
	"crypto/sha256"
	"crypto/x509"
	"encoding/hex"
	"encoding/pem"
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// Parse is like Read for PEM data in memory. It records source and use in each certificate.
func Parse(data []byte, source, use string) ([]cluster.Certificate, error) {
	certs, err := ParsePEM(data)
	if err != nil {
		return nil, i18n.Errorf("read certificate %s: %w", source, err)
	}
	var out []cluster.Certificate
	for _, c := range certs {
		out = append(out, Describe(c, source, use))
	}
	return out, nil
}

// ParsePEM returns the certificates in PEM data. It fails if there are none.
func ParsePEM(data []byte) ([]*x509.Certificate, error) {
	var out []*x509.Certificate
	for block, rest := pem.Decode(data); block != nil; block, rest = pem.Decode(rest) {
		if block.Type != "CERTIFICATE" {
			continue
		}
		c, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			return nil, i18n.Errorf("certificate %d: %w", len(out)+1, err)
		}
		out = append(out, c)
	}
	if len(out) == 0 {
		return nil, i18n.Errorf("no PEM certificate found (%d {byte|bytes})", len(data))
	}
	return out, nil
}

// Issued reports whether one of the CAs in caPEM signed the first certificate in leafPEM. It does not
// check expiry, which is a separate problem. An error means that the answer is unknown.
func Issued(leafPEM, caPEM []byte) (bool, error) {
	leaf, err := ParsePEM(leafPEM)
	if err != nil {
		return false, i18n.Errorf("compare certificate with CA: %w", err)
	}
	authorities, err := ParsePEM(caPEM)
	if err != nil {
		return false, i18n.Errorf("read CA: %w", err)
	}
	return SignedBy(leaf, authorities), nil
}

// SignedBy reports whether one of the CAs signed the first certificate of a chain, directly or
// through one intermediate. It ignores validity periods, because a CA that was renewed with its old
// key may have become valid only after all its certificates expired.
func SignedBy(chain, authorities []*x509.Certificate) bool {
	for _, ca := range authorities {
		if chain[0].CheckSignatureFrom(ca) == nil {
			return true
		}
		for _, intermediate := range chain[1:] {
			if chain[0].CheckSignatureFrom(intermediate) == nil && intermediate.CheckSignatureFrom(ca) == nil {
				return true
			}
		}
	}
	return false
}

// AllowsUsage reports whether a certificate permits an extended key usage. A certificate that lists
// none permits all.
func AllowsUsage(c *x509.Certificate, use x509.ExtKeyUsage) bool {
	return len(c.ExtKeyUsage)+len(c.UnknownExtKeyUsage) == 0 || slices.Contains(c.ExtKeyUsage, use) || slices.Contains(c.ExtKeyUsage, x509.ExtKeyUsageAny)
}

// KeyMatches reports whether the private key in keyPEM belongs to the first certificate in certPEM.
// Its errors never contain any part of the key.
func KeyMatches(certPEM, keyPEM []byte) (bool, error) {
	certs, err := ParsePEM(certPEM)
	if err != nil {
		return false, i18n.Errorf("compare certificate with key: %w", err)
	}
	fromKey, err := publicKeyDER(keyPEM)
	if err != nil {
		return false, err
	}
	fromCert, err := x509.MarshalPKIXPublicKey(certs[0].PublicKey)
	if err != nil {
		return false, i18n.Errorf("compare certificate with key: %w", err)
	}
	return string(fromKey) == string(fromCert), nil
}

// PublicDigest returns the sha256 of the PKIX public key of the first certificate, public key or
// private key in PEM data. A key pair and its certificate have the same digest.
func PublicDigest(data []byte) (string, error) {
	der, err := publicKeyDER(data)
	if err != nil {
		return "", err
	}
	sum := sha256.Sum256(der)
	return hex.EncodeToString(sum[:]), nil
}

// publicKeyDER returns the PKIX public key of the first certificate, public key or private key in PEM data.
func publicKeyDER(data []byte) ([]byte, error) {
	for block, rest := pem.Decode(data); block != nil; block, rest = pem.Decode(rest) {
		var pub any
		var err error
		switch block.Type {
		case "CERTIFICATE":
			var c *x509.Certificate
			if c, err = x509.ParseCertificate(block.Bytes); err == nil {
				pub = c.PublicKey
			}
		case "PUBLIC KEY":
			pub, err = x509.ParsePKIXPublicKey(block.Bytes)
		case "RSA PUBLIC KEY":
			pub, err = x509.ParsePKCS1PublicKey(block.Bytes)
		case "RSA PRIVATE KEY":
			pub, err = publicPart(x509.ParsePKCS1PrivateKey(block.Bytes))
		case "EC PRIVATE KEY":
			pub, err = publicPart(x509.ParseECPrivateKey(block.Bytes))
		case "PRIVATE KEY":
			pub, err = publicPart(x509.ParsePKCS8PrivateKey(block.Bytes))
		default:
			continue // EC PARAMETERS and the like
		}
		if err != nil {
			return nil, i18n.Errorf("read %s: invalid encoding", block.Type) // err could quote the key
		}
		der, err := x509.MarshalPKIXPublicKey(pub)
		if err != nil {
			return nil, i18n.Errorf("read %s: %w", block.Type, err)
		}
		return der, nil
	}
	return nil, i18n.Errorf("read key: no PEM key found")
}

// publicPart returns the public key for the results of parsing a private key.
func publicPart[K any](key K, err error) (any, error) {
	if err != nil {
		return nil, err
	}
	s, ok := any(key).(interface{ Public() crypto.PublicKey })
	if !ok {
		return nil, i18n.Errorf("the key has no public part")
	}
	return s.Public(), nil
}
