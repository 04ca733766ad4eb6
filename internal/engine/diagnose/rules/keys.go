package rules

import (
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// Finding codes for keys and certificates that do not match.
const (
	SAKeyDiffers      Code = "service-account-key-differs"
	SAKeyPairBroken   Code = "service-account-key-pair-broken"
	EncryptionDiffers Code = "encryption-config-differs"
	CertNotIssuedByCA Code = "cert-not-issued-by-ca"
	CertKeyMismatch   Code = "cert-key-mismatch"
	KubeconfigOtherCA Code = "kubeconfig-trusts-other-ca"
)

// keyRules detects keys and certificates that do not match.
func keyRules() []rule {
	return []rule{
		{
			code: SAKeyDiffers, severity: Critical, needs: []Need{NeedIdentity},
			find: findDifferingFile("service-account-public"), params: []string{"file", "groups"},
			title:      "Control plane nodes have different ServiceAccount keys",
			finding:    "The control plane nodes do not have the same ServiceAccount key {file}: {groups}. One API server accepts a pod's token, while another returns 401.",
			repair:     "Copy one pair of sa.key and sa.pub to all control plane nodes: the one that signed most tokens. Give the API servers the other sa.pub as a second --service-account-key-file until the tokens are renewed.",
			wrong:      "Deleting all token Secrets.",
			messages:   []string{"invalid bearer token, invalid signature, no keys found", "go-jose: error in cryptographic primitive"},
			references: []string{"kubernetes/kubernetes#110035"},
		},
		{
			code: SAKeyPairBroken, severity: Critical, needs: []Need{NeedIdentity},
			causes: []Code{SAKeyDiffers},
			find:   findBrokenPair, params: []string{"key", "public"},
			title:    "ServiceAccount keys do not match",
			finding:  "{subject}: {key} and {public} are not a key pair, so this node rejects the tokens that it signs.",
			repair:   "Take both files from a backup or from another control plane node.",
			wrong:    "Generating a new pair: all tokens in use become invalid.",
			messages: []string{"invalid bearer token, invalid signature, no keys found"},
		},
		{
			code: EncryptionDiffers, severity: Critical, needs: []Need{NeedIdentity, NeedEncryption},
			find: findDifferingFile("encryption-config"), params: []string{"file", "groups"},
			title:    "Control plane nodes have different encryption configurations",
			finding:  "The control plane nodes do not have the same encryption configuration {file}: {groups}. One API server can read a Secret, while another cannot.",
			repair:   "Merge the keys of all nodes into one file, with the key for writing first, and copy it to every control plane node.",
			wrong:    "Making identity the first provider and rewriting all objects; deleting Secrets.",
			messages: []string{"no matching key was found for the provided AES transformer", "identity transformer tried to read encrypted data"},
		},
		{
			code: CertNotIssuedByCA, severity: Critical, needs: []Need{NeedKubeCerts, NeedCertificates},
			causes: []Code{CADiffers, EtcdCADiffers, FrontProxyDiffers},
			find:   findCertsNotIssuedByCA, params: []string{"file", "ca"},
			title:    "Certificate not signed by the expected CA",
			finding:  "{subject}: {file} was not signed by the CA that verifies it{ ({ca})}.",
			repair:   "Compare with the other control plane nodes to find out whether the certificate or the CA is wrong. Then reissue the certificate from the correct CA.",
			wrong:    "Reissuing all certificates at once.",
			messages: []string{"x509: certificate signed by unknown authority"},
		},
		{
			code: CertKeyMismatch, severity: Critical, needs: []Need{NeedKubeCerts},
			find: findKeyMismatch, params: []string{"file"},
			title:    "Certificate and private key do not match",
			finding:  "{subject}: the private key next to {file} belongs to another certificate, so nothing can start with this pair.",
			repair:   "Restore the matching pair, or issue a new one.",
			wrong:    "Copying the pair from another control plane node: names and addresses differ.",
			messages: []string{"tls: private key does not match public key"},
		},
		{
			code: KubeconfigOtherCA, severity: Warning, needs: []Need{NeedIdentity},
			causes: []Code{CADiffers},
			find:   findOtherCA, params: []string{"file"},
			title:    "Kubeconfig trusts another CA",
			finding:  "{subject}: {file} trusts a different CA than this host's.",
			repair:   "Regenerate the kubeconfig with `kubeadm kubeconfig user` or `kubeadm init phase kubeconfig`.",
			wrong:    "Disabling certificate verification.",
			messages: []string{"x509: certificate signed by unknown authority"},
		},
	}
}

// findBrokenPair finds a token signing key that does not match the public key that verifies tokens.
func findBrokenPair(v view.Cluster) []occurrence {
	var out []occurrence
	for _, k := range kubeHosts(v) {
		var pub, key cluster.Fingerprint
		for _, f := range k.facts.Identity {
			switch f.Name {
			case "service-account-public":
				pub = f
			case "service-account-private":
				key = f
			}
		}
		if pub.Digest.OK && key.Digest.OK && pub.Digest.Value != key.Digest.Value {
			out = append(out, occurrenceOf(k.host, []any{key.Path, pub.Path}, i18n.Textf("%s and %s are not a key pair", key.Path, pub.Path)))
		}
	}
	return out
}

func findCertsNotIssuedByCA(v view.Cluster) []occurrence {
	var out []occurrence
	for _, m := range v.Members {
		for _, c := range m.Facts.Certificates {
			if c.OK && c.Value.Stranger {
				out = append(out, occurrenceOf(m.Config.Name, []any{c.Value.Source, m.Config.Certificates.CA},
					i18n.Textf("%s (%s, issued by %s) was not signed by the member's CA", c.Value.Source, c.Value.Subject, c.Value.Issuer)))
				break
			}
		}
	}
	var onHosts []occurrence // kept apart, because a member can have its host's name
	for _, k := range kubeHosts(v) {
		for _, c := range k.facts.Certs {
			if c.Issued.OK && !c.Issued.Value {
				onHosts = append(onHosts, occurrenceOf(k.host, []any{c.Path, c.Authority},
					i18n.Textf("%s (%s) was not issued by %s", c.Path, c.Certificate.Value.Subject, c.Authority)))
			}
		}
	}
	return append(out, mergeBySubject(onHosts)...)
}

func findKeyMismatch(v view.Cluster) []occurrence {
	var out []occurrence
	for _, k := range kubeHosts(v) {
		for _, c := range k.facts.Certs {
			if c.KeyFits.OK && !c.KeyFits.Value {
				out = append(out, occurrenceOf(k.host, []any{c.Path}, i18n.Textf("%s: the private key next to it belongs to another certificate", c.Path)))
				break
			}
		}
	}
	return out
}

// findOtherCA finds kubeconfigs that trust a different CA than their own host's.
func findOtherCA(v view.Cluster) []occurrence {
	var out []occurrence
	for _, k := range kubeHosts(v) {
		hostCA := ""
		for _, f := range k.facts.Identity {
			if f.Name == "ca" && f.Digest.OK {
				hostCA = f.Digest.Value
			}
		}
		for _, c := range k.facts.Configs {
			if hostCA != "" && c.CA.OK && c.CA.Value != hostCA {
				out = append(out, occurrenceOf(k.host, []any{c.Path}, i18n.Textf("%s trusts CA %s, but the host's CA is %s", c.Path, shortDigest(c.CA.Value), shortDigest(hostCA))))
				break
			}
		}
	}
	return out
}
