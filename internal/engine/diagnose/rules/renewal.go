package rules

import (
	"sort"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// Finding codes for certificates that need renewal, or were renewed but are not in use.
const (
	ComponentCertExpired Code = "component-serving-cert-expired"
	KubeCertExpiring     Code = "kube-cert-expiring"
	APIServesOldCert     Code = "apiserver-serves-old-cert"
	RenewalPartial       Code = "cert-renewal-partial"
)

// renewalRules detects certificates that need renewal, or were renewed but are not in use.
func renewalRules() []rule {
	return []rule{
		{
			code: ComponentCertExpired, severity: Info, needs: []Need{NeedKubeCerts, NeedHost},
			causes: []Code{ClockSkew},
			find:   findComponentCerts, params: []string{"component", "url", "to"},
			title: text{"Component serves an expired certificate", "组件使用的服务端证书已过期"},
			finding: text{
				"{subject}: {component} serves a certificate at {url} that expired at {to}. This affects only clients that verify it, such as logs, exec and metrics.",
				"{subject}：{component} 在 {url} 上使用的证书已于 {to} 过期。只影响会校验它的 logs、exec 和指标采集。",
			},
			repair: text{
				"Restart the component. The controller manager and the scheduler then generate a new certificate. For the kubelet, first move kubelet.crt and kubelet.key away, or with serverTLSBootstrap, approve its CSR instead.",
				"重启该组件：controller-manager 和 scheduler 会生成新证书。kubelet 需先移走 kubelet.crt 和 kubelet.key；若启用了 serverTLSBootstrap，则批准它的 CSR。",
			},
			wrong: text{
				"Mistaking it for the cause of an API outage.",
				"把它当成 API 不可用的原因。",
			},
			messages: []string{"x509: certificate has expired or is not yet valid", "Error from server: Get \"https://…:10250/containerLogs/…\": tls: failed to verify certificate"},
		},
		{
			code: KubeCertExpiring, severity: Warning, needs: []Need{NeedKubeCerts},
			find: findKubeCerts(certExpiring()), params: []string{"file", "from", "to", "clock"},
			title: text{"Kubernetes certificate expires soon", "Kubernetes 证书即将过期"},
			finding: text{
				"{subject}: certificate {file} expires at {to}.",
				"{subject}：证书 {file} 将于 {to} 过期。",
			},
			repair: text{
				"`salvor certs renew` renews all of them on all control plane nodes and restarts what needs it. Or run `kubeadm certs renew all` on each node, restart the static pods, and check which certificates the ports serve. That command does not renew kubelet.conf. Neither renews a CA: `salvor certs` names the command for one.",
				"`salvor certs renew` 会在所有控制平面节点上全部续签，并重启需要重启的组件。手工处理：在每个控制平面节点上执行 `kubeadm certs renew all`，重启静态 Pod，核对端口上实际使用的证书；它不包含 kubelet.conf。两者都不续签 CA：`salvor certs` 会给出相应的命令。",
			},
			wrong: text{
				"Renewing on one node only.",
				"只在一个节点上续签。",
			},
		},
		{
			code: APIServesOldCert, severity: Warning, needs: []Need{NeedKubeCerts, NeedAPIServers},
			causes: []Code{APICertExpired},
			find:   findAPIServesOldCert, params: []string{"url", "served", "disk"},
			title: text{"API server serves an old certificate", "API server 仍在使用旧证书"},
			finding: text{
				"{subject}: {url} still serves a certificate that expires at {served}; the one on disk expires at {disk}.",
				"{subject}：{url} 仍在使用 {served} 到期的证书；磁盘上的证书 {disk} 到期。",
			},
			repair: text{
				"Move the manifest of kube-apiserver away for 20 s and back.",
				"把 kube-apiserver 的清单移走 20 秒再放回。",
			},
			wrong: text{
				"Relying on `kubeadm certs check-expiration`: it reads only the files.",
				"以 `kubeadm certs check-expiration` 为准：它只看文件。",
			},
			references: []string{"kubernetes/kubernetes#102556", "kubesphere/kubesphere#6185"},
		},
		{
			code: RenewalPartial, severity: Warning, needs: []Need{NeedKubeCerts},
			find: findPartialRenewal, params: []string{"roles"},
			title: text{"Certificates renewed on some nodes only", "只有部分节点续签了证书"},
			finding: text{
				"Certificates ({roles}) were renewed on some control plane nodes but not on others, so whether a request fails depends on the node that handles it.",
				"证书（{roles}）只在部分控制平面节点上续签过：请求是否失败，取决于落到哪个节点。",
			},
			repair: text{
				"`salvor certs renew` renews them on the other nodes too, and restarts what needs it.",
				"`salvor certs renew` 会在其余节点上也续签，并重启需要重启的组件。",
			},
			wrong: text{
				"Checking one node only.",
				"只检查一个节点。",
			},
		},
	}
}

// findComponentCerts finds components that serve an expired certificate. Only logs, exec and metrics
// verify these certificates, and only if they are configured to.
func findComponentCerts(v view.Cluster) []occurrence {
	var out []occurrence
	for _, k := range kubeHosts(v) {
		for _, c := range k.facts.Served {
			if c.Certificate.OK && view.Expired(c.Certificate.Value, k.now) {
				out = append(out, occurrenceOf(k.host, []any{c.Role, c.Path, formatTime(c.Certificate.Value.NotAfter)},
					i18n.Textf("%s (%s): valid until %s, clock %s", c.Path, c.Role, formatTime(c.Certificate.Value.NotAfter), formatTime(k.now))))
			}
		}
	}
	return mergeBySubject(out)
}

// findAPIServesOldCert finds API servers that still serve a different certificate than the one on disk.
func findAPIServesOldCert(v view.Cluster) []occurrence {
	var out []occurrence
	for _, k := range kubeHosts(v) {
		disk := cluster.Known[cluster.Certificate]{}
		for _, c := range k.facts.Certs {
			if c.Role == "apiserver" && c.Certificate.OK {
				disk = c.Certificate
			}
		}
		for _, a := range k.node.APIServers {
			if !disk.OK || !a.Direct || !a.Certificate.OK || a.Certificate.Value.SHA256 == disk.Value.SHA256 {
				continue
			}
			out = append(out, occurrenceOf(k.host, []any{a.URL, formatTime(a.Certificate.Value.NotAfter), formatTime(disk.Value.NotAfter)},
				i18n.Textf("%s presents serial %s, which expires at %s; %s has serial %s, which expires at %s", a.URL, a.Certificate.Value.Serial, formatTime(a.Certificate.Value.NotAfter),
					disk.Value.Source, disk.Value.Serial, formatTime(disk.Value.NotAfter))))
		}
	}
	return out
}

// findPartialRenewal finds certificates that were renewed on some control plane nodes, but are
// expiring or expired on others.
func findPartialRenewal(v view.Cluster) []occurrence {
	fresh, old := map[string][]i18n.Text{}, map[string][]i18n.Text{}
	for _, k := range kubeHosts(v) {
		for _, c := range k.facts.Certs {
			if !c.Certificate.OK || (c.Role != "apiserver" && c.Role != "apiserver-etcd-client" && c.Role != "etcd-peer") {
				continue
			}
			line := i18n.Textf("%s: %s is valid until %s", k.host, c.Path, formatTime(c.Certificate.Value.NotAfter))
			if view.Expired(c.Certificate.Value, k.now) || expiresSoon(c.Certificate.Value, k.now) {
				old[c.Role] = append(old[c.Role], line)
			} else if c.Certificate.Value.NotAfter.Sub(k.now) > 2*cluster.RenewWithin {
				fresh[c.Role] = append(fresh[c.Role], line)
			}
		}
	}
	var roles []string
	for r := range old {
		if len(fresh[r]) > 0 {
			roles = append(roles, r)
		}
	}
	sort.Strings(roles)
	if len(roles) == 0 {
		return nil
	}
	s := occurrence{subject: "kubernetes", args: []any{strings.Join(roles, ", ")}}
	for _, r := range roles {
		s.evidence = append(append(s.evidence, old[r]...), fresh[r]...)
	}
	return []occurrence{s}
}
