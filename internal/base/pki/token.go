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

// ErrSignature means that a token was signed with a different key.
var ErrSignature = i18n.Errorf("the token was signed with another key")

// TokenSigned verifies the signature of a service account token, which is a JWT signed with RS256,
// ES256, ES384 or ES512 (RFC 7519 and 7518). keyPEM is a public key, certificate or private key. It
// returns nil if that key signed the token, and ErrSignature if not. It does not check expiry.
func TokenSigned(token string, keyPEM []byte) error {
	der, err := publicKeyDER(keyPEM)
	if err != nil {
		return err
	}
	pub, err := x509.ParsePKIXPublicKey(der)
	if err != nil {
		return i18n.Errorf("check token: %w", err)
	}
	parts := strings.Split(token, ".")
	if len(parts) != 3 {
		return i18n.Errorf("check token: not a JWT")
	}
	header, err := base64.RawURLEncoding.DecodeString(parts[0])
	if err != nil {
		return i18n.Errorf("check token: invalid base64 in JWT header")
	}
	signature, err := base64.RawURLEncoding.DecodeString(parts[2])
	if err != nil {
		return i18n.Errorf("check token: invalid base64 in JWT signature")
	}
	var h struct {
		Alg string `json:"alg"`
	}
	if err := json.Unmarshal(header, &h); err != nil {
		return i18n.Errorf("check token: invalid JSON in JWT header")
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
			return i18n.Errorf("check token: unsupported curve %s", k.Curve.Params().Name)
		}
		if h.Alg != alg || len(signature) != 2*half ||
			!ecdsa.Verify(k, sum, new(big.Int).SetBytes(signature[:half]), new(big.Int).SetBytes(signature[half:])) {
			return ErrSignature
		}
	default:
		return i18n.Errorf("check token: unsupported key type %T", pub)
	}
	return nil
}

// curveHash returns the JWT algorithm for the key's curve, and the matching digest of signed (RFC
// 7518, 3.4; k8s.io/kubernetes pkg/serviceaccount/jwt.go, signerFromECDSAPrivateKey).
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
