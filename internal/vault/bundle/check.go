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
			digest, _ := pki.PublicDigest(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c.Raw}))
			return private[digest]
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
	blocks := b.pemBlocks()
	for _, t := range tokens { // one match is enough: old tokens may be signed by a replaced key
		if slices.ContainsFunc(blocks, func(key *pem.Block) bool {
			return pki.TokenSigned(strings.TrimSpace(t), pem.EncodeToMemory(key)) == nil
		}) {
			return nil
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
