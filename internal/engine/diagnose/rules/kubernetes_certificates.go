package rules

import (
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// Finding codes for Kubernetes certificates that are expired or not yet valid.
const (
	APIEtcdClientExpired Code = "apiserver-etcd-client-cert-expired"
	APICertExpired       Code = "apiserver-cert-expired"
	APIClientExpired     Code = "apiserver-client-cert-expired"
	KubeletCertExpired   Code = "kubelet-client-cert-expired"
	KubeconfigExpired    Code = "kubeconfig-cert-expired"
	FrontProxyExpired    Code = "front-proxy-client-cert-expired"
	KubeCertNotYetValid  Code = "kube-cert-not-yet-valid"
)

// kubernetesCertificateRules detects Kubernetes certificates that are expired or not yet valid.
func kubernetesCertificateRules() []rule {
	return []rule{
		{
			code: APIEtcdClientExpired, severity: Critical, needs: []Need{NeedKubeCerts, NeedHost},
			causes: []Code{ClockSkew, CAExpired},
			find:   findKubeCerts(certExpired("apiserver-etcd-client")), params: []string{"file", "from", "to", "clock"},
			title: text{"API server's client certificate for etcd has expired", "API server 访问 etcd 的客户端证书已过期"},
			finding: text{
				"{subject}: {file}, the API server's client certificate for etcd, expired at {to} (the clock says {clock}). The API server exits after 20 s; etcd and its data are fine.",
				"{subject}：API server 访问 etcd 的客户端证书 {file} 已于 {to} 过期（时钟为 {clock}）。API server 约 20 秒后退出；etcd 和数据没有问题。",
			},
			repair: text{
				"Run `salvor certs renew`. Or run `kubeadm certs renew apiserver-etcd-client`, then restart the API server's pod.",
				"执行 `salvor certs renew`。手工处理：`kubeadm certs renew apiserver-etcd-client`，再重启 API server 的 Pod。",
			},
			wrong: text{
				"Restoring etcd, or disabling client-cert-auth.",
				"恢复 etcd，或关闭 client-cert-auth。",
			},
			messages: []string{"rejected connection on client endpoint … certificate has expired", "error creating storage factory: context deadline exceeded"},
		},
		{
			code: APICertExpired, severity: Critical, needs: []Need{NeedKubeCerts, NeedHost},
			causes: []Code{ClockSkew, CAExpired},
			find:   findKubeCerts(certExpired("apiserver")), params: []string{"file", "from", "to", "clock"},
			title: text{"API server certificate has expired", "API server 证书已过期"},
			finding: text{
				"{subject}: the API server's certificate {file} expired at {to} (the clock says {clock}). Every client rejects it.",
				"{subject}：API server 的证书 {file} 已于 {to} 过期（时钟为 {clock}）。所有客户端都会拒绝它。",
			},
			repair: text{
				"Run `salvor certs renew`. Or run `kubeadm certs renew apiserver` on every control plane node, then move the manifest away for 20 s and back, and check what the port serves.",
				"执行 `salvor certs renew`。手工处理：在每个控制平面节点上执行 `kubeadm certs renew apiserver`，把清单移走 20 秒再放回，并核对端口上实际使用的证书。",
			},
			wrong: text{
				"Adding insecure-skip-tls-verify to kubeconfigs: it tends to stay there permanently.",
				"在 kubeconfig 里加 insecure-skip-tls-verify：加了就不会有人去掉。",
			},
			messages: []string{"x509: certificate has expired or is not yet valid", "Unable to connect to the server: x509"},
		},
		{
			code: APIClientExpired, severity: Warning, needs: []Need{NeedKubeCerts, NeedHost},
			causes: []Code{ClockSkew, CAExpired},
			find:   findKubeCerts(certExpired("apiserver-kubelet-client")), params: []string{"file", "from", "to", "clock"},
			title: text{"API server's client certificate for kubelets has expired", "API server 访问 kubelet 的客户端证书已过期"},
			finding: text{
				"{subject}: {file}, the API server's client certificate for kubelets, expired at {to} (the clock says {clock}): `kubectl logs` and `exec` fail.",
				"{subject}：API server 访问 kubelet 的客户端证书 {file} 已于 {to} 过期（时钟为 {clock}）：`kubectl logs` 和 `exec` 会失败。",
			},
			repair: text{
				"Run `salvor certs renew`. Or run `kubeadm certs renew apiserver-kubelet-client`, then restart the API server's pod.",
				"执行 `salvor certs renew`。手工处理：`kubeadm certs renew apiserver-kubelet-client`，再重启 API server 的 Pod。",
			},
			wrong: text{
				"Looking for the fault in the kubelets: they are right to reject the certificate.",
				"在 kubelet 上找原因：它们的拒绝是对的。",
			},
			messages: []string{"the server has asked for the client to provide credentials"},
		},
		{
			code: KubeletCertExpired, severity: Critical, needs: []Need{NeedKubeCerts, NeedHost},
			causes: []Code{ClockSkew, CAExpired},
			find:   findKubeCerts(certExpired("kubelet-client")), params: []string{"file", "from", "to", "clock"},
			title: text{"Kubelet's client certificate has expired", "kubelet 客户端证书已过期"},
			finding: text{
				"{subject}: the kubelet's client certificate {file} expired at {to} (the clock says {clock}). At its next start the kubelet exits, and this host's API server and etcd do not start.",
				"{subject}：kubelet 客户端证书 {file} 已于 {to} 过期（时钟为 {clock}）。kubelet 下次启动就会退出，本机的 API server 和 etcd 也就起不来。",
			},
			repair: text{
				"Run `salvor certs renew`. Or sign a certificate for system:node:NAME in group system:nodes with the cluster's CA (`kubeadm kubeconfig user`), put it in place, and start the kubelet.",
				"执行 `salvor certs renew`。手工处理：用集群 CA 为该节点签发证书（用户 `system:node:NODE`，组 `system:nodes`；`kubeadm kubeconfig user`），放到位后启动 kubelet。",
			},
			wrong: text{
				"`kubeadm certs renew all` does not renew this certificate. A reboot makes it worse, and so does `kubeadm reset`: it removes the etcd member.",
				"`kubeadm certs renew all` 不处理这张证书。重启主机会更糟；`kubeadm reset` 也是：它会移除 etcd 成员。",
			},
			messages: []string{"part of the existing bootstrap client certificate in …kubelet.conf is expired", "unable to load bootstrap kubeconfig: stat …/bootstrap-kubelet.conf: no such file or directory", "The currently active client certificate has expired, but the server is not responsive"},
		},
		{
			code: KubeconfigExpired, severity: Critical, needs: []Need{NeedKubeCerts, NeedHost},
			causes: []Code{ClockSkew, CAExpired},
			find:   findKubeCerts(certExpired("kubeconfig")), params: []string{"file", "from", "to", "clock"},
			title: text{"Certificate in a kubeconfig has expired", "kubeconfig 中的证书已过期"},
			finding: text{
				"{subject}: the certificate in {file} expired at {to} (the clock says {clock}). Clients that use it get Unauthorized.",
				"{subject}：{file} 中的证书已于 {to} 过期（时钟为 {clock}）：使用它会得到 Unauthorized。",
			},
			repair: text{
				"Run `salvor certs renew`. Or run `kubeadm certs renew` for that file (admin.conf, controller-manager.conf, scheduler.conf), then restart what uses it.",
				"执行 `salvor certs renew`。手工处理：对该文件执行 `kubeadm certs renew`（admin.conf、controller-manager.conf、scheduler.conf），再重启使用它的组件。",
			},
			wrong: text{
				"Copying admin.conf over the controllers' files: they would run as administrator.",
				"用 admin.conf 覆盖控制器的 kubeconfig：它们会以管理员身份运行。",
			},
			messages: []string{"error retrieving resource lock … Unauthorized", "You must be logged in to the server (Unauthorized)"},
		},
		{
			code: FrontProxyExpired, severity: Warning, needs: []Need{NeedKubeCerts, NeedHost},
			causes: []Code{ClockSkew, CAExpired},
			find:   findKubeCerts(certExpired("front-proxy-client")), params: []string{"file", "from", "to", "clock"},
			title: text{"Front-proxy client certificate has expired", "front-proxy 客户端证书已过期"},
			finding: text{
				"{subject}: the front-proxy certificate {file} expired at {to} (the clock says {clock}): aggregated APIs such as metrics fail, and namespaces get stuck terminating.",
				"{subject}：front-proxy 证书 {file} 已于 {to} 过期（时钟为 {clock}）：metrics 等聚合 API 会失败，删除命名空间会卡住。",
			},
			repair: text{
				"Run `salvor certs renew`. Or run `kubeadm certs renew front-proxy-client`, then restart the API server's pod.",
				"执行 `salvor certs renew`。手工处理：`kubeadm certs renew front-proxy-client`，再重启 API server 的 Pod。",
			},
			wrong: text{
				"Removing the finalizers of namespaces that are stuck terminating.",
				"去掉卡住的命名空间的 finalizer。",
			},
			messages: []string{"x509: certificate has expired", "APIService … 503"},
		},
		{
			code: KubeCertNotYetValid, severity: Critical, needs: []Need{NeedKubeCerts, NeedHost},
			causes: []Code{ClockSkew},
			find:   findKubeCerts(certNotYetValid()), params: []string{"file", "from", "to", "clock"},
			title: text{"Kubernetes certificate is not valid yet", "Kubernetes 证书尚未生效"},
			finding: text{
				"{subject}: certificate {file} is valid only from {from}, and the clock says {clock}.",
				"{subject}：证书 {file} 从 {from} 起才生效，而时钟为 {clock}。",
			},
			repair: text{
				"Set the clock.",
				"校准时钟。",
			},
			wrong: text{
				"Issuing new certificates while the clock is wrong.",
				"时钟不准时重签证书。",
			},
			messages: []string{"current time … is before …", "remote error: tls: expired certificate"},
		},
	}
}

// certTest selects certificates by their role and validity period.
type certTest func(c cluster.KubeCertificate, now time.Time) bool

func certExpired(role string) certTest {
	return func(c cluster.KubeCertificate, now time.Time) bool {
		return c.Role == role && view.Expired(c.Certificate.Value, now)
	}
}

func certNotYetValid() certTest {
	return func(c cluster.KubeCertificate, now time.Time) bool { return view.NotYetValid(c.Certificate.Value, now) }
}

func certExpiring() certTest {
	return func(c cluster.KubeCertificate, now time.Time) bool {
		return expiresSoon(c.Certificate.Value, now) && !isRotatedByKubelet(c)
	}
}

// isRotatedByKubelet reports whether the kubelet renews a certificate by itself.
func isRotatedByKubelet(c cluster.KubeCertificate) bool {
	return c.Role == "kubelet-client" || c.Role == "kubelet-server"
}

// findKubeCerts returns a detector for hosts with a certificate that matches. The kubelet's
// serving certificate is ignored.
func findKubeCerts(matches certTest) func(view.Cluster) []occurrence {
	return func(v view.Cluster) []occurrence {
		var out []occurrence
		for _, k := range kubeHosts(v) {
			for _, c := range k.facts.Certs {
				if !c.Certificate.OK || !matches(c, k.now) || c.Role == "kubelet-server" {
					continue
				}
				out = append(out, occurrenceOf(k.host, []any{c.Path, formatTime(c.Certificate.Value.NotBefore), formatTime(c.Certificate.Value.NotAfter), formatTime(k.now)},
					i18n.Textf("%s (%s, %s): valid %s to %s, clock %s", c.Path, c.Role, c.Certificate.Value.Subject,
						formatTime(c.Certificate.Value.NotBefore), formatTime(c.Certificate.Value.NotAfter), formatTime(k.now))))
			}
		}
		return mergeBySubject(out)
	}
}
