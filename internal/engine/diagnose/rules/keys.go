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
			title: text{"Control plane nodes have different ServiceAccount keys", "各控制平面节点的 ServiceAccount 密钥不一致"},
			finding: text{
				"The control plane nodes do not have the same ServiceAccount key {file}: {groups}. One API server accepts a pod's token, while another returns 401.",
				"各控制平面节点的 ServiceAccount 密钥 {file} 不一致：{groups}。同一个 token，有的 API server 接受，有的返回 401。",
			},
			repair: text{
				"Copy one pair of sa.key and sa.pub to all control plane nodes: the one that signed most tokens. Give the API servers the other sa.pub as a second --service-account-key-file until the tokens are renewed.",
				"把同一对 sa.key、sa.pub 拷贝到所有控制平面节点，选签发过多数 token 的那一对。在 token 更新之前，把另一个 sa.pub 作为第二个 --service-account-key-file 传给 API server。",
			},
			wrong: text{
				"Deleting all token Secrets.",
				"删除所有 token Secret。",
			},
			messages:   []string{"invalid bearer token, invalid signature, no keys found", "go-jose: error in cryptographic primitive"},
			references: []string{"kubernetes/kubernetes#110035"},
		},
		{
			code: SAKeyPairBroken, severity: Critical, needs: []Need{NeedIdentity},
			causes: []Code{SAKeyDiffers},
			find:   findBrokenPair, params: []string{"key", "public"},
			title: text{"ServiceAccount keys do not match", "ServiceAccount 公钥与私钥不匹配"},
			finding: text{
				"{subject}: {key} and {public} are not a key pair, so this node rejects the tokens that it signs.",
				"{subject}：{key} 与 {public} 不是一对：该节点会拒绝自己签发的 token。",
			},
			repair: text{
				"Take both files from a backup or from another control plane node.",
				"从备份或其他控制平面节点取回这两个文件。",
			},
			wrong: text{
				"Generating a new pair: all tokens in use become invalid.",
				"重新生成一对：所有在用的 token 都会失效。",
			},
			messages: []string{"invalid bearer token, invalid signature, no keys found"},
		},
		{
			code: EncryptionDiffers, severity: Critical, needs: []Need{NeedIdentity, NeedEncryption},
			find: findDifferingFile("encryption-config"), params: []string{"file", "groups"},
			title: text{"Control plane nodes have different encryption configurations", "各控制平面节点的加密配置不一致"},
			finding: text{
				"The control plane nodes do not have the same encryption configuration {file}: {groups}. One API server can read a Secret, while another cannot.",
				"各控制平面节点的加密配置 {file} 不一致：{groups}。同一个 Secret，有的 API server 能读，有的读不了。",
			},
			repair: text{
				"Merge the keys of all nodes into one file, with the key for writing first, and copy it to every control plane node.",
				"把各节点的密钥合并到同一个文件，用于写入的放在最前，再拷贝到每个控制平面节点。",
			},
			wrong: text{
				"Making identity the first provider and rewriting all objects; deleting Secrets.",
				"把 identity 放在最前并重写所有对象；删除 Secret。",
			},
			messages: []string{"no matching key was found for the provided AES transformer", "identity transformer tried to read encrypted data"},
		},
		{
			code: CertNotIssuedByCA, severity: Critical, needs: []Need{NeedKubeCerts, NeedCertificates},
			causes: []Code{CADiffers, EtcdCADiffers, FrontProxyDiffers},
			find:   findCertsNotIssuedByCA, params: []string{"file", "ca"},
			title: text{"Certificate not signed by the expected CA", "证书不是由对应的 CA 签发的"},
			finding: text{
				"{subject}: {file} was not signed by the CA that verifies it{ ({ca})}.",
				"{subject}：{file} 不是由校验它的 CA{（{ca}）}签发的。",
			},
			repair: text{
				"Compare with the other control plane nodes to find out whether the certificate or the CA is wrong. Then reissue the certificate from the correct CA.",
				"与其他控制平面节点对比，弄清是证书不对还是 CA 不对，再用正确的 CA 重签证书。",
			},
			wrong: text{
				"Reissuing all certificates at once.",
				"一次把所有证书全部重签。",
			},
			messages: []string{"x509: certificate signed by unknown authority"},
		},
		{
			code: CertKeyMismatch, severity: Critical, needs: []Need{NeedKubeCerts},
			find: findKeyMismatch, params: []string{"file"},
			title: text{"Certificate and private key do not match", "证书与私钥不匹配"},
			finding: text{
				"{subject}: the private key next to {file} belongs to another certificate, so nothing can start with this pair.",
				"{subject}：{file} 旁边的私钥属于另一张证书：用这一对文件无法启动服务。",
			},
			repair: text{
				"Restore the matching pair, or issue a new one.",
				"放回匹配的一对，或重新签发。",
			},
			wrong: text{
				"Copying the pair from another control plane node: names and addresses differ.",
				"从其他控制平面节点拷贝：名称和地址都不同。",
			},
			messages: []string{"tls: private key does not match public key"},
		},
		{
			code: KubeconfigOtherCA, severity: Warning, needs: []Need{NeedIdentity},
			causes: []Code{CADiffers},
			find:   findOtherCA, params: []string{"file"},
			title: text{"Kubeconfig trusts another CA", "kubeconfig 信任的是另一个 CA"},
			finding: text{
				"{subject}: {file} trusts a different CA than this host's.",
				"{subject}：{file} 信任的 CA 与本机的不同。",
			},
			repair: text{
				"Regenerate the kubeconfig with `kubeadm kubeconfig user` or `kubeadm init phase kubeconfig`.",
				"重新生成该 kubeconfig：`kubeadm kubeconfig user` 或 `kubeadm init phase kubeconfig`。",
			},
			wrong: text{
				"Disabling certificate verification.",
				"关闭证书校验。",
			},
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
