package bundle

import (
	"bytes"
	"crypto/x509"
	"encoding/pem"
	"path"
	"slices"
	"sort"
	"strings"

	"github.com/salvor-project/salvor/internal/base/pki"
	"github.com/salvor-project/salvor/internal/kube"
)

// TokenReader returns the service account token in a stored Secret, or "" if it has none. It is a
// parameter so that this package does not link the Kubernetes API types; see typed.LegacyToken.
type TokenReader func(secret []byte) (string, error)

// Check compares a bundle with the etcd data. It returns a note for everything that is missing or
// does not match, including files that could not be collected.
func Check(b Bundle, d Data, tokenIn TokenReader) []Note {
	var notes []Note
	for _, h := range b.Hosts {
		notes = append(notes, h.Missing...)
	}
	keys, bad := b.readEncryption()
	return slices.Concat(notes, b.checkControlPlane(), b.checkToken(d), bad, checkEncryption(keys, d), b.checkAccountKey(keys, d, tokenIn), b.checkAuthorities(d))
}

// checkControlPlane checks that the bundle has control plane files at all, and that each CA has
// its private key.
func (b Bundle) checkControlPlane() []Note {
	isAuthority := map[string]bool{}
	onlyListed := false
	for _, h := range b.Hosts {
		if h.Server != nil { // it also keeps self-signed certificates, whose CAs' keys it has discarded
			h.Authorities, onlyListed = h.Server.Authorities, true
		}
		for _, p := range h.Authorities {
			isAuthority[p] = true
		}
	}
	inPKI := func(f File) bool {
		if onlyListed {
			return isAuthority[f.Path]
		}
		return isAuthority[f.Path] || strings.HasPrefix(f.Path, kubernetesDir+"/") || strings.HasPrefix(f.Path, "/var/lib/rancher/") || strings.HasPrefix(f.Path, "/var/lib/k0s/")
	}
	if len(b.find(inPKI)) == 0 {
		return []Note{note(MissingPlane)}
	}
	var notes []Note
	private := b.privateKeys()
	isCertificate := func(f File) bool {
		return inPKI(f) && (isAuthority[f.Path] || strings.HasSuffix(f.Path, ".crt") || strings.HasSuffix(f.Path, ".pem"))
	}
	hasKey := func(c *x509.Certificate) bool {
		digest, _ := pki.PublicDigest(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c.Raw}))
		return private[digest]
	}
	for _, f := range b.find(isCertificate) {
		cas := slices.DeleteFunc(certificates(f.Data), func(c *x509.Certificate) bool { return !c.IsCA })
		if len(cas) == 0 || slices.ContainsFunc(cas, hasKey) { // during a CA rotation, the file holds both the old and the new CA
			continue
		}
		if keyFile := b.keyFileOf(f.Path); keyFile != "" {
			notes = append(notes, note(WrongPair, "path", keyFile, "what", f.Path))
		} else {
			notes = append(notes, note(MissingCA, "path", strings.TrimSuffix(f.Path, path.Ext(f.Path))+".key", "what", cas[0].Subject.CommonName))
		}
	}
	manifests := b.find(func(f File) bool { return path.Base(f.Path) == "kube-apiserver.yaml" })
	accountKeys := b.find(func(f File) bool { return path.Base(f.Path) == "sa.key" })
	if len(manifests) > 0 && len(accountKeys) == 0 && strings.Contains(string(manifests[0].Data), "/pki/sa.key") {
		notes = append(notes, note(MissingFile, "host", manifests[0].host, "path", kubernetesDir+"/pki/sa.key", "why", "this key signs service account tokens"))
	}
	return dedup(notes)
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
func (b Bundle) checkAccountKey(keys kube.Encryption, d Data, tokenIn TokenReader) []Note {
	tokens := slices.Clone(d.Tokens)
	for _, e := range d.Sealed {
		plain, _ := keys.Decrypt(e.Key, e.Value) // checkEncryption reports a key that fails
		if token, _ := tokenIn(plain); token != "" && len(tokens) < MaxTokens {
			tokens = append(tokens, token)
		}
	}
	if len(tokens) == 0 {
		return nil
	}
	blocks := b.pemBlocks()
	for _, t := range tokens { // one match is enough: old tokens may be signed by a replaced key
		for _, key := range blocks {
			if pki.TokenSigned(strings.TrimSpace(t), pem.EncodeToMemory(key)) == nil {
				return nil
			}
		}
	}
	return []Note{note(WrongAccountKey, "path", kubernetesDir+"/pki/sa.pub")}
}

// checkAuthorities checks that the CAs found in the data are in the bundle.
func (b Bundle) checkAuthorities(d Data) []Note {
	blocks := b.pemBlocks()
	var all []Note
	for where, text := range d.Authorities {
		ok := slices.ContainsFunc(certificates([]byte(text)), func(c *x509.Certificate) bool {
			return slices.ContainsFunc(blocks, func(have *pem.Block) bool { return bytes.Equal(have.Bytes, c.Raw) })
		})
		if !ok {
			all = append(all, note(WrongCA, "where", where, "path", kubernetesDir+"/pki/ca.crt"))
		}
	}
	sort.Slice(all, func(i, j int) bool { return all[i].Args["where"] < all[j].Args["where"] })
	return all
}

func certificates(b []byte) (all []*x509.Certificate) {
	for block, rest := pem.Decode(b); block != nil; block, rest = pem.Decode(rest) {
		if c, err := x509.ParseCertificate(block.Bytes); block.Type == "CERTIFICATE" && err == nil {
			all = append(all, c)
		}
	}
	return all
}

// privateKeys returns the pki.PublicDigest of every private key in the bundle.
func (b Bundle) privateKeys() map[string]bool {
	all := map[string]bool{}
	for _, block := range b.pemBlocks() {
		if !strings.HasSuffix(block.Type, "PRIVATE KEY") {
			continue
		}
		if digest, err := pki.PublicDigest(pem.EncodeToMemory(block)); err == nil {
			all[digest] = true
		}
	}
	return all
}

// pemBlocks returns every key and certificate in the bundle. A file may hold several.
func (b Bundle) pemBlocks() (all []*pem.Block) {
	for _, f := range b.find(func(File) bool { return true }) {
		for block, rest := pem.Decode(f.Data); block != nil; block, rest = pem.Decode(rest) {
			all = append(all, block)
		}
	}
	return all
}

// dedup keeps the first note for each code and path.
func dedup(all []Note) []Note {
	var kept []Note
	for _, n := range all {
		if !slices.ContainsFunc(kept, func(k Note) bool { return k.Code == n.Code && k.Args["path"] == n.Args["path"] }) {
			kept = append(kept, n)
		}
	}
	return kept
}
