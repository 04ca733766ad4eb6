package pki

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	_ "crypto/sha512" // SHA-384 and SHA-512 for crypto.Hash
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"errors"
	"testing"
)

// kubeadm generates ECDSA keys if encryptionAlgorithm is set, and each curve has its own JWT
// algorithm.
func TestTokenSignedWithEachCurve(t *testing.T) {
	for alg, c := range map[string]struct {
		curve elliptic.Curve
		hash  crypto.Hash
	}{"ES256": {elliptic.P256(), crypto.SHA256}, "ES384": {elliptic.P384(), crypto.SHA384}, "ES512": {elliptic.P521(), crypto.SHA512}} {
		key, err := ecdsa.GenerateKey(c.curve, rand.Reader)
		if err != nil {
			t.Fatal(err)
		}
		encode := base64.RawURLEncoding.EncodeToString
		signed := encode([]byte(`{"alg":"`+alg+`"}`)) + "." + encode([]byte(`{"sub":"x"}`))
		h := c.hash.New()
		h.Write([]byte(signed))
		r, s, err := ecdsa.Sign(rand.Reader, key, h.Sum(nil))
		if err != nil {
			t.Fatal(err)
		}
		half := (c.curve.Params().BitSize + 7) / 8
		token := signed + "." + encode(append(r.FillBytes(make([]byte, half)), s.FillBytes(make([]byte, half))...))
		public := func(k *ecdsa.PrivateKey) []byte {
			der, err := x509.MarshalPKIXPublicKey(&k.PublicKey)
			if err != nil {
				t.Fatal(err)
			}
			return pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: der})
		}
		if err := TokenSigned(token, public(key)); err != nil {
			t.Errorf("%s: %v", alg, err)
		}
		other, err := ecdsa.GenerateKey(c.curve, rand.Reader)
		if err != nil {
			t.Fatal(err)
		}
		if err := TokenSigned(token, public(other)); !errors.Is(err, ErrSignature) {
			t.Errorf("%s with another key: %v", alg, err)
		}
	}
}
