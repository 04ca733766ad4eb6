package pki

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rsa"
	"crypto/sha256"
	"crypto/sha512"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"math/big"
	"strings"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// ErrSignature is a token that was signed with another key.
var ErrSignature = i18n.Errorf("the token was signed with another key")

// TokenSigned checks the signature of a service account's token (a JWT with
// RS256 or one of ES256, ES384 and ES512, RFC 7519 and 7518) with a public key, certificate or private
// key in PEM. Validity in time is not judged. nil means that the key signed
// it, ErrSignature that it did not.
func TokenSigned(token string, keyPEM []byte) error {
	der, err := publicOf(keyPEM)
	if err != nil {
		return err
	}
	pub, err := x509.ParsePKIXPublicKey(der)
	if err != nil {
		return i18n.Errorf("check token: %w", err)
	}
	parts := strings.Split(token, ".")
	if len(parts) != 3 {
		return i18n.Errorf("check token: it is no JWT")
	}
	head, err := base64.RawURLEncoding.DecodeString(parts[0])
	if err != nil {
		return i18n.Errorf("check token: its head is no base64")
	}
	signature, err := base64.RawURLEncoding.DecodeString(parts[2])
	if err != nil {
		return i18n.Errorf("check token: its signature is no base64")
	}
	var h struct {
		Alg string `json:"alg"`
	}
	if err := json.Unmarshal(head, &h); err != nil {
		return i18n.Errorf("check token: its head is no JSON")
	}
	signed := []byte(parts[0] + "." + parts[1])
	switch k := pub.(type) {
	case *rsa.PublicKey:
		sum := sha256.Sum256(signed)
		if h.Alg != "RS256" || rsa.VerifyPKCS1v15(k, crypto.SHA256, sum[:], signature) != nil {
			return ErrSignature
		}
	case *ecdsa.PublicKey:
		alg, sum := curveHash(k, signed)
		half := (k.Curve.Params().BitSize + 7) / 8
		if alg == "" {
			return i18n.Errorf("check token: keys on the curve %s are not known", k.Curve.Params().Name)
		}
		if h.Alg != alg || len(signature) != 2*half ||
			!ecdsa.Verify(k, sum, new(big.Int).SetBytes(signature[:half]), new(big.Int).SetBytes(signature[half:])) {
			return ErrSignature
		}
	default:
		return i18n.Errorf("check token: keys of type %T are not known", pub)
	}
	return nil
}

// curveHash is how a key signs: the curve decides it (RFC 7518, 3.4; k8s.io/kubernetes
// pkg/serviceaccount/jwt.go, signerFromECDSAPrivateKey).
func curveHash(k *ecdsa.PublicKey, signed []byte) (alg string, sum []byte) {
	switch k.Curve {
	case elliptic.P256():
		sum := sha256.Sum256(signed)
		return "ES256", sum[:]
	case elliptic.P384():
		sum := sha512.Sum384(signed)
		return "ES384", sum[:]
	case elliptic.P521():
		sum := sha512.Sum512(signed)
		return "ES512", sum[:]
	}
	return "", nil
}
