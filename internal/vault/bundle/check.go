package bundle

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/rsa"
	"crypto/sha256"
	"crypto/sha512"
	"crypto/x509"
	"encoding/asn1"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"hash"
	"math/big"
	"path"
	"slices"
	"sort"
	"strings"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/kube"
)

// Check compares a bundle with the etcd data. It returns a note for everything that is missing or
// does not match, including files that could not be collected.
func Check(b Bundle, d Data) []Note {
	var all []Note
	for _, h := range b.Hosts {
		all = append(all, h.Missing...)
	}
	all = append(all, b.checkControlPlane()...)
	keys, bad := b.readEncryption()
	all = append(all, bad...)
	all = append(all, checkEncryption(keys, d)...)
	all = append(all, b.checkAccountKey(keys, d)...)
	all = append(all, b.checkAuthorities(d)...)
	return all
}

// checkControlPlane checks that the bundle has control plane files at all, and that each CA has
// its private key.
func (b Bundle) checkControlPlane() []Note {
	named := map[string]bool{}
	for _, h := range b.Hosts {
		for _, p := range h.Authorities {
			named[p] = true
		}
	}
	inPKI := func(f File) bool {
		return named[f.Path] || strings.HasPrefix(f.Path, kubernetesDir+"/") || strings.HasPrefix(f.Path, "/var/lib/rancher/") || strings.HasPrefix(f.Path, "/var/lib/k0s/")
	}
	if len(b.find(inPKI)) == 0 {
		return []Note{note(MissingPlane)}
	}
	var all []Note
	private := b.privateKeys()
	for _, f := range b.find(func(f File) bool {
		return inPKI(f) && (named[f.Path] || strings.HasSuffix(f.Path, ".crt") || strings.HasSuffix(f.Path, ".pem"))
	}) {
		cas := slices.DeleteFunc(certificates(f.Data), func(c *x509.Certificate) bool { return !c.IsCA })
		if len(cas) == 0 || slices.ContainsFunc(cas, func(c *x509.Certificate) bool { // during a CA rotation, the file holds both the old and the new CA
			return slices.ContainsFunc(private, func(k crypto.PublicKey) bool { return equal(k, c.PublicKey) })
		}) {
			continue
		}
		if beside := b.keyFileOf(f.Path); beside != "" {
			all = append(all, note(WrongPair, "path", beside, "what", f.Path))
		} else {
			all = append(all, note(MissingCA, "path", strings.TrimSuffix(f.Path, path.Ext(f.Path))+".key", "what", cas[0].Subject.CommonName))
		}
	}
	if accounts := b.find(func(f File) bool { return path.Base(f.Path) == "kube-apiserver.yaml" }); len(accounts) > 0 &&
		len(b.find(func(f File) bool { return path.Base(f.Path) == "sa.key" })) == 0 && strings.Contains(string(accounts[0].Data), "/pki/sa.key") {
		all = append(all, note(MissingFile, "host", accounts[0].host, "path", kubernetesDir+"/pki/sa.key", "why", "this key signs service account tokens"))
	}
	return dedup(all)
}

// keyFileOf returns the path of the conventionally named key file next to a certificate, or "".
func (b Bundle) keyFileOf(cert string) string {
	stem := strings.TrimSuffix(cert, path.Ext(cert))
	for _, k := range []string{stem + ".key", stem + "-key.pem"} {
		if len(b.find(func(f File) bool { return f.Path == k })) > 0 {
			return k
		}
	}
	return ""
}

// checkEncryption reports the encryption keys that the data uses but that are missing from the
// bundle or fail to decrypt it.
func checkEncryption(keys kube.Encryption, d Data) []Note {
	var all []Note
	for _, e := range d.Encrypted {
		_, err := keys.Decrypt(e.Key, e.Value)
		switch {
		case e.Provider == "kms":
			all = append(all, note(OutsideKMS, "key", e.KeyName))
		case !keys.Has(e.Provider, e.KeyName):
			all = append(all, note(MissingEncryption, "provider", e.Provider, "key", e.KeyName, "object", e.Key))
		case err != nil && e.Value != nil: // there is no sample if every value was too large
			all = append(all, note(WrongEncryption, "provider", e.Provider, "key", e.KeyName, "object", e.Key))
		}
	}
	return all
}

// checkAccountKey checks that a key in the bundle verifies the data's service account tokens.
func (b Bundle) checkAccountKey(keys kube.Encryption, d Data) []Note {
	tokens := slices.Clone(d.Tokens)
	for _, e := range d.Sealed {
		plain, _ := keys.Decrypt(e.Key, e.Value) // checkEncryption reports a key that fails
		if token, _ := kube.LegacyToken(plain); token != "" && len(tokens) < maxTokens {
			tokens = append(tokens, token)
		}
	}
	if len(tokens) == 0 {
		return nil
	}
	public := b.publicKeys()
	for _, t := range tokens { // one match is enough: old tokens may be signed by a replaced key
		if slices.ContainsFunc(public, func(k crypto.PublicKey) bool { return verifies(t, k) }) {
			return nil
		}
	}
	return []Note{note(WrongAccountKey, "path", kubernetesDir+"/pki/sa.pub")}
}

// checkAuthorities checks that the CAs found in the data are in the bundle.
func (b Bundle) checkAuthorities(d Data) []Note {
	var have [][]byte
	for _, f := range b.find(func(f File) bool { return strings.Contains(string(f.Data), "CERTIFICATE") }) {
		for _, c := range certificates(f.Data) {
			have = append(have, c.Raw)
		}
	}
	var all []Note
	for where, text := range d.Authorities {
		ok := slices.ContainsFunc(certificates([]byte(text)), func(c *x509.Certificate) bool {
			return slices.ContainsFunc(have, func(h []byte) bool { return string(h) == string(c.Raw) })
		})
		if !ok {
			all = append(all, note(WrongCA, "where", where, "path", kubernetesDir+"/pki/ca.crt"))
		}
	}
	sort.Slice(all, func(i, j int) bool { return all[i].Args["where"] < all[j].Args["where"] })
	return all
}

func certificates(b []byte) []*x509.Certificate {
	var all []*x509.Certificate
	for {
		var block *pem.Block
		if block, b = pem.Decode(b); block == nil {
			return all
		}
		if c, err := x509.ParseCertificate(block.Bytes); block.Type == "CERTIFICATE" && err == nil {
			all = append(all, c)
		}
	}
}

// privateKeys returns the public half of every private key in the bundle.
func (b Bundle) privateKeys() []crypto.PublicKey {
	var all []crypto.PublicKey
	b.eachPEMBlock(func(block *pem.Block) {
		if k, err := privateKey(block); err == nil {
			all = append(all, k.Public())
		}
	})
	return all
}

// publicKeys returns all public keys, including those derived from private keys.
func (b Bundle) publicKeys() []crypto.PublicKey {
	all := b.privateKeys()
	b.eachPEMBlock(func(block *pem.Block) {
		if k, err := x509.ParsePKIXPublicKey(block.Bytes); block.Type == "PUBLIC KEY" && err == nil {
			all = append(all, k)
		} else if k, err := x509.ParsePKCS1PublicKey(block.Bytes); block.Type == "RSA PUBLIC KEY" && err == nil {
			all = append(all, k)
		} else if c, err := x509.ParseCertificate(block.Bytes); block.Type == "CERTIFICATE" && err == nil {
			all = append(all, c.PublicKey)
		}
	})
	return all
}

func (b Bundle) eachPEMBlock(each func(*pem.Block)) {
	for _, f := range b.find(func(f File) bool { return strings.Contains(string(f.Data), "-----BEGIN") }) {
		for rest := f.Data; ; {
			var block *pem.Block
			if block, rest = pem.Decode(rest); block == nil {
				break
			}
			each(block)
		}
	}
}

func privateKey(block *pem.Block) (crypto.Signer, error) {
	switch block.Type {
	case "RSA PRIVATE KEY":
		return x509.ParsePKCS1PrivateKey(block.Bytes)
	case "EC PRIVATE KEY":
		return x509.ParseECPrivateKey(block.Bytes)
	case "PRIVATE KEY":
		k, err := x509.ParsePKCS8PrivateKey(block.Bytes)
		if s, ok := k.(crypto.Signer); ok && err == nil {
			return s, nil
		}
	}
	return nil, i18n.Errorf("PEM block is not a supported private key")
}

func equal(a, b crypto.PublicKey) bool {
	k, ok := a.(interface{ Equal(crypto.PublicKey) bool })
	return ok && k.Equal(b)
}

// verifies reports whether key signed a JWT (RFC 7515). It supports the algorithms that
// kube-apiserver uses.
func verifies(token string, key crypto.PublicKey) bool {
	parts := strings.Split(strings.TrimSpace(token), ".")
	if len(parts) != 3 {
		return false
	}
	head, err := base64.RawURLEncoding.DecodeString(parts[0])
	sig, sigErr := base64.RawURLEncoding.DecodeString(parts[2])
	var h struct {
		Alg string `json:"alg"`
	}
	if err != nil || sigErr != nil || json.Unmarshal(head, &h) != nil || len(h.Alg) != 5 {
		return false
	}
	var sum hash.Hash
	var kind crypto.Hash
	switch h.Alg[2:] {
	case "256":
		sum, kind = sha256.New(), crypto.SHA256
	case "384":
		sum, kind = sha512.New384(), crypto.SHA384
	case "512":
		sum, kind = sha512.New(), crypto.SHA512
	default:
		return false
	}
	signed := parts[0] + "." + parts[1]
	sum.Write([]byte(signed))
	switch k := key.(type) {
	case *rsa.PublicKey:
		return h.Alg[:2] == "RS" && rsa.VerifyPKCS1v15(k, kind, sum.Sum(nil), sig) == nil
	case *ecdsa.PublicKey:
		if h.Alg[:2] != "ES" || len(sig)%2 != 0 {
			return false
		}
		r, s := new(big.Int).SetBytes(sig[:len(sig)/2]), new(big.Int).SetBytes(sig[len(sig)/2:])
		der, err := asn1.Marshal(struct{ R, S *big.Int }{r, s})
		return err == nil && ecdsa.VerifyASN1(k, sum.Sum(nil), der)
	case ed25519.PublicKey:
		return h.Alg == "EdDSA" && ed25519.Verify(k, []byte(signed), sig)
	}
	return false
}

func dedup(all []Note) []Note {
	seen := map[string]bool{}
	var kept []Note
	for _, n := range all {
		k := n.Code + " " + n.Args["path"]
		if !seen[k] {
			seen[k] = true
			kept = append(kept, n)
		}
	}
	return kept
}
