package rules

import (
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// Finding codes for the CA and etcd's certificates.
const (
	CAExpired       Code = "ca-expired"
	CertExpired     Code = "etcd-cert-expired"
	CertNotYetValid Code = "etcd-cert-not-yet-valid"
	CertExpiring    Code = "etcd-cert-expiring"
	ServesOldCert   Code = "etcd-serves-old-cert"
	CertWrongName   Code = "etcd-cert-address-missing"
)

// etcdCertificateRules checks the CA and etcd's certificates against the clock of their own host.
func etcdCertificateRules() []rule {
	return []rule{
		{
			code: CAExpired, severity: Critical, needs: []Need{NeedKubeCerts, NeedCertificates},
			causes: []Code{ClockSkew},
			find:   findCAExpired, params: []string{"file", "from", "to", "clock"},
			title: text{"CA has expired", "CA 已过期"},
			finding: text{
				"{subject}: the CA {file} expired at {to} (the clock says {clock}). No certificate that it signed is valid any more.",
				"{subject}：CA {file} 已于 {to} 过期（时钟为 {clock}）。它签发的所有证书都已失效。",
			},
			repair: text{
				"Sign the CA again with the same key and subject, so that the certificates it issued stay valid: `openssl x509 -in ca.crt -signkey ca.key -days 3650 -out new.crt`. This also works before it expires. Copy it to every host, and restart the components that use it, one host at a time.",
				"用同一私钥和相同的 Subject 重签 CA：它签发过的证书继续有效：`openssl x509 -in ca.crt -signkey ca.key -days 3650 -out new.crt`。过期之前也可以这样做。然后分发到每台主机，并逐台重启使用它的组件。",
			},
			wrong: text{
				"Creating a CA with a new key: every kubelet, token and webhook CA bundle must then be updated.",
				"用新私钥做新 CA：所有 kubelet、token、webhook 的 CA bundle 都得跟着换。",
			},
			messages: []string{"x509: certificate has expired", "x509: certificate signed by unknown authority"},
		},
		{
			code: CertExpired, severity: Critical, needs: []Need{NeedCertificates, NeedHost},
			causes: []Code{ClockSkew, CAExpired},
			find:   findCerts(view.Expired), params: []string{"file", "from", "to", "clock"},
			title: text{"etcd certificate has expired", "etcd 证书已过期"},
			finding: text{
				"{subject}: certificate {file} expired at {to} (the host's clock says {clock}). The data is not the problem.",
				"{subject}：证书 {file} 已于 {to} 过期（该主机时钟为 {clock}）。数据没有问题。",
			},
			repair: text{
				"Check the clock, then run `salvor certs renew`. It issues new certificates from the same CA on all hosts, and restarts only the components that do not reload them.",
				"先核对时钟，再执行 `salvor certs renew`：用原来的 CA 在所有主机上续签，只重启不会自动加载新证书的组件。",
			},
			wrong: text{
				"Restoring a snapshot: restored members fail on the same certificate. Restarting members that still serve on old connections: a warning becomes an outage.",
				"恢复快照：恢复出来的成员同样卡在这张证书上。重启仍靠旧连接提供服务的成员：警告会变成停服。",
			},
			messages:   []string{"remote error: tls: expired certificate", "remote error: tls: bad certificate", "rejected connection on peer endpoint", "transport: authentication handshake failed: … certificate has expired or is not yet valid"},
			references: []string{"kubernetes/kubeadm#581", "kubernetes/kubernetes#78382"},
		},
		{
			code: CertNotYetValid, severity: Critical, needs: []Need{NeedCertificates, NeedHost},
			causes: []Code{ClockSkew},
			find:   findCerts(view.NotYetValid), params: []string{"file", "from", "to", "clock"},
			title: text{"etcd certificate is not valid yet", "etcd 证书尚未生效"},
			finding: text{
				"{subject}: certificate {file} is valid only from {from}, and the host's clock says {clock}. Check the clock before you issue new certificates.",
				"{subject}：证书 {file} 从 {from} 起才生效，而该主机时钟为 {clock}。先核对时钟，再考虑重签。",
			},
			repair: text{
				"Set the clock. Then the certificate is valid.",
				"校准时钟，证书随即生效。",
			},
			wrong: text{
				"Issuing new certificates: they are wrong as soon as the clock is right.",
				"重签证书：时钟一校准，新证书就不对了。",
			},
			messages: []string{"current time … is before …", "remote error: tls: expired certificate"},
		},
		{
			code: CertExpiring, severity: Warning, needs: []Need{NeedCertificates},
			find: findCerts(expiresSoon), params: []string{"file", "from", "to", "clock"},
			title: text{"etcd certificate expires soon", "etcd 证书即将过期"},
			finding: text{
				"{subject}: certificate {file} expires at {to}. A running etcd may hide this until its next restart, so renew it in advance.",
				"{subject}：证书 {file} 将于 {to} 过期。运行中的 etcd 可能到下次重启才暴露问题：请提前续签。",
			},
			repair: text{
				"Run `salvor certs renew` before it expires. It also checks that the new certificate is served. It renews no CA: for one, see `salvor explain ca-expired`.",
				"在过期前执行 `salvor certs renew`；它还会确认新证书已经生效。它不续签 CA：CA 见 `salvor explain ca-expired`。",
			},
			wrong: text{
				"Waiting because the cluster is healthy: open connections hide an expired peer certificate until the next restart.",
				"因为集群健康就先不管：已建立的连接会掩盖过期的 peer 证书，直到下次重启。",
			},
		},
		{
			code: ServesOldCert, severity: Warning, needs: []Need{NeedCertificates},
			find: findServesOldCert, params: []string{"served", "file"},
			title: text{"etcd serves an old certificate", "etcd 仍在使用旧证书"},
			finding: text{
				"{subject} serves a different certificate at {served} than the one in {file}.",
				"{subject} 在 {served} 上使用的证书与 {file} 中的不同。",
			},
			repair: text{
				"Check which file its flags name, and renew that one. etcd loads a changed file at the next connection.",
				"查看启动参数指向哪个文件，并续签那一个。etcd 会在下一次连接时加载新文件。",
			},
			wrong: text{
				"Checking only the files: what matters is the certificate that the port serves.",
				"只检查文件：关键是端口上实际使用的证书。",
			},
		},
		{
			code: CertWrongName, severity: Critical, needs: []Need{NeedCertificates},
			find: findCertsWithWrongName, params: []string{"file", "name"},
			title: text{"etcd certificate lacks the member's address", "etcd 证书中缺少成员地址"},
			finding: text{
				"{subject}: certificate {file} does not include {name}; the other members reject it.",
				"{subject}：证书 {file} 中没有 {name}，其他成员会拒绝它。",
			},
			repair: text{
				"Reissue it with that address in its SANs, or give the host its old address back. The same error appears if connections now come from a virtual IP, so check remote-addr in the log.",
				"重签证书，在 SAN 中加入该地址；或恢复主机的旧地址。若源地址变成了 VIP，报错相同：看 remote-addr。",
			},
			wrong: text{
				"Disabling the check permanently (`--peer-skip-client-san-verification`).",
				"长期关闭校验（`--peer-skip-client-san-verification`）。",
			},
			messages:   []string{"certificate is valid for …, not …", "tls: … does not match any of DNSNames"},
			references: []string{"kubernetes/kubeadm#2614"},
		},
	}
}

// findCAExpired finds expired CAs of Kubernetes and of the members.
func findCAExpired(v view.Cluster) []occurrence {
	var out []occurrence
	seen := map[string]bool{}
	add := func(subject, path string, c cluster.Certificate, now time.Time) {
		if seen[subject] {
			return
		}
		seen[subject] = true
		out = append(out, occurrenceOf(subject, []any{path, formatTime(c.NotBefore), formatTime(c.NotAfter), formatTime(now)},
			i18n.Textf("%s (%s): valid %s to %s, clock %s", path, c.Subject, formatTime(c.NotBefore), formatTime(c.NotAfter), formatTime(now))))
	}
	for _, k := range kubeHosts(v) {
		for _, c := range k.facts.Certs {
			if strings.HasSuffix(c.Role, "ca") && c.Certificate.OK && view.Expired(c.Certificate.Value, k.now) {
				add(k.host, c.Path, c.Certificate.Value, k.now)
			}
		}
	}
	for _, m := range v.Members {
		for _, c := range m.Facts.Certificates {
			if c.OK && c.Value.Use == "ca" && view.Expired(c.Value, m.Now) && !seen[m.Config.Host] {
				add(m.Config.Name, c.Value.Source, c.Value, m.Now)
			}
		}
	}
	return out
}

// findCerts returns a detector for the member certificates that match, using the clock of
// the member's own host.
func findCerts(matches func(cluster.Certificate, time.Time) bool) func(view.Cluster) []occurrence {
	return func(v view.Cluster) []occurrence {
		var out []occurrence
		for _, m := range v.Members {
			for _, c := range m.Facts.Certificates {
				if !c.OK || !matches(c.Value, m.Now) {
					continue
				}
				out = append(out, occurrenceOf(m.Config.Name, []any{c.Value.Source, formatTime(c.Value.NotBefore), formatTime(c.Value.NotAfter), formatTime(m.Now)},
					i18n.Textf("%s (%s, %s): valid %s to %s, clock %s", c.Value.Source, c.Value.Use,
						c.Value.Subject, formatTime(c.Value.NotBefore), formatTime(c.Value.NotAfter), formatTime(m.Now))))
			}
		}
		return mergeBySubject(out)
	}
}

// findServesOldCert finds members that serve a different certificate than the one on disk.
func findServesOldCert(v view.Cluster) []occurrence {
	var out []occurrence
	for _, m := range v.Members {
		disk := map[string]cluster.Certificate{}
		for _, c := range m.Facts.Certificates {
			if c.OK && !strings.HasPrefix(c.Value.Source, "served:") && disk[c.Value.Use].Source == "" {
				disk[c.Value.Use] = c.Value
			}
		}
		for _, c := range m.Facts.Certificates {
			d := disk[c.Value.Use]
			if c.OK && strings.HasPrefix(c.Value.Source, "served:") && d.SHA256 != "" && c.Value.SHA256 != "" && d.SHA256 != c.Value.SHA256 {
				out = append(out, occurrenceOf(m.Config.Name, []any{c.Value.Source, d.Source},
					i18n.Textf("%s presents serial %s, which expires at %s; %s has serial %s, which expires at %s", c.Value.Source, c.Value.Serial, formatTime(c.Value.NotAfter), d.Source, d.Serial, formatTime(d.NotAfter))))
				break
			}
		}
	}
	return out
}

// findCertsWithWrongName finds server and peer certificates that are not valid for the member's address. A
// certificate without SANs is skipped.
func findCertsWithWrongName(v view.Cluster) []occurrence {
	var out []occurrence
	for _, m := range v.Members {
		if m.State == cluster.StateServing && v.QuorumServing && len(v.InState(cluster.StateServing)) == len(v.Members) {
			continue // all members accept the certificates, so they work
		}
		for _, c := range m.Facts.Certificates {
			if !c.OK || strings.HasPrefix(c.Value.Source, "served:") || len(c.Value.IPs)+len(c.Value.DNSNames) == 0 {
				continue
			}
			urls := m.Config.ClientURLs
			if c.Value.Use == "peer" {
				urls = m.Config.PeerURLs
			} else if c.Value.Use != "server" {
				continue
			}
			if bad := uncoveredHost(c.Value, urls); bad != "" {
				out = append(out, occurrenceOf(m.Config.Name, []any{c.Value.Source, bad},
					i18n.Textf("%s (%s) is valid for %v %v, but not for %s", c.Value.Source, c.Value.Use, c.Value.IPs, c.Value.DNSNames, bad)))
				break
			}
		}
	}
	return out
}

func expiresSoon(c cluster.Certificate, now time.Time) bool {
	return !view.Expired(c, now) && now.Add(cluster.RenewWithin).After(c.NotAfter)
}

func formatTime(t time.Time) string { return t.UTC().Format(time.RFC3339) }

// uncoveredHost returns a host from urls if the certificate is valid for none of them, or else "".
func uncoveredHost(c cluster.Certificate, urls []string) string {
	bad := ""
	for _, u := range urls {
		host := urlHost(u)
		if !strings.HasPrefix(u, "https://") || host == "" || view.IsLoopback(host) || host == "localhost" {
			return ""
		}
		_, domain, _ := strings.Cut(host, ".")
		covers := func(name string) bool { return strings.EqualFold(name, host) || strings.EqualFold(name, "*."+domain) }
		if slices.ContainsFunc(c.IPs, covers) || slices.ContainsFunc(c.DNSNames, covers) {
			return ""
		}
		bad = host
	}
	return bad
}
