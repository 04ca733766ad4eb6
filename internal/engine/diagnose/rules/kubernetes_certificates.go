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
			title:    "API server's client certificate for etcd has expired",
			finding:  "{subject}: {file}, the API server's client certificate for etcd, expired at {to} (the clock says {clock}). The API server exits after 20 s; etcd and its data are fine.",
			repair:   "Run `salvor cluster certs renew`. Or run `kubeadm certs renew apiserver-etcd-client`, then restart the API server's pod.",
			wrong:    "Restoring etcd, or disabling client-cert-auth.",
			messages: []string{"rejected connection on client endpoint … certificate has expired", "error creating storage factory: context deadline exceeded"},
		},
		{
			code: APICertExpired, severity: Critical, needs: []Need{NeedKubeCerts, NeedHost},
			causes: []Code{ClockSkew, CAExpired},
			find:   findKubeCerts(certExpired("apiserver")), params: []string{"file", "from", "to", "clock"},
			title:    "API server certificate has expired",
			finding:  "{subject}: the API server's certificate {file} expired at {to} (the clock says {clock}). Every client rejects it.",
			repair:   "Run `salvor cluster certs renew`. Or run `kubeadm certs renew apiserver` on every control plane node, then move the manifest away for 20 s and back, and check what the port serves.",
			wrong:    "Adding insecure-skip-tls-verify to kubeconfigs: it tends to stay there permanently.",
			messages: []string{"x509: certificate has expired or is not yet valid", "Unable to connect to the server: x509"},
		},
		{
			code: APIClientExpired, severity: Warning, needs: []Need{NeedKubeCerts, NeedHost},
			causes: []Code{ClockSkew, CAExpired},
			find:   findKubeCerts(certExpired("apiserver-kubelet-client")), params: []string{"file", "from", "to", "clock"},
			title:    "API server's client certificate for kubelets has expired",
			finding:  "{subject}: {file}, the API server's client certificate for kubelets, expired at {to} (the clock says {clock}): `kubectl logs` and `exec` fail.",
			repair:   "Run `salvor cluster certs renew`. Or run `kubeadm certs renew apiserver-kubelet-client`, then restart the API server's pod.",
			wrong:    "Looking for the fault in the kubelets: they are right to reject the certificate.",
			messages: []string{"the server has asked for the client to provide credentials"},
		},
		{
			code: KubeletCertExpired, link: cluster.LinkKubelet, severity: Critical, needs: []Need{NeedKubeCerts, NeedHost},
			causes: []Code{ClockSkew, CAExpired},
			find:   findKubeCerts(certExpired("kubelet-client")), params: []string{"file", "from", "to", "clock"},
			title:    "Kubelet's client certificate has expired",
			finding:  "{subject}: the kubelet's client certificate {file} expired at {to} (the clock says {clock}). At its next start the kubelet exits, and this host's API server and etcd do not start.",
			repair:   "Run `salvor cluster certs renew`. Or sign a certificate for system:node:NAME in group system:nodes with the cluster's CA (`kubeadm kubeconfig user`), put it in place, and start the kubelet.",
			wrong:    "`kubeadm certs renew all` does not renew this certificate. A reboot makes it worse, and so does `kubeadm reset`: it removes the etcd member.",
			messages: []string{"part of the existing bootstrap client certificate in …kubelet.conf is expired", "unable to load bootstrap kubeconfig: stat …/bootstrap-kubelet.conf: no such file or directory", "The currently active client certificate has expired, but the server is not responsive"},
		},
		{
			code: KubeconfigExpired, severity: Critical, needs: []Need{NeedKubeCerts, NeedHost},
			causes: []Code{ClockSkew, CAExpired},
			find:   findKubeCerts(certExpired("kubeconfig")), params: []string{"file", "from", "to", "clock"},
			title:    "Certificate in a kubeconfig has expired",
			finding:  "{subject}: the certificate in {file} expired at {to} (the clock says {clock}). Clients that use it get Unauthorized.",
			repair:   "Run `salvor cluster certs renew`. Or run `kubeadm certs renew` for that file (admin.conf, controller-manager.conf, scheduler.conf), then restart what uses it.",
			wrong:    "Copying admin.conf over the controllers' files: they would run as administrator.",
			messages: []string{"error retrieving resource lock … Unauthorized", "You must be logged in to the server (Unauthorized)"},
		},
		{
			code: FrontProxyExpired, severity: Warning, needs: []Need{NeedKubeCerts, NeedHost},
			causes: []Code{ClockSkew, CAExpired},
			find:   findKubeCerts(certExpired("front-proxy-client")), params: []string{"file", "from", "to", "clock"},
			title:    "Front-proxy client certificate has expired",
			finding:  "{subject}: the front-proxy certificate {file} expired at {to} (the clock says {clock}): aggregated APIs such as metrics fail, and namespaces get stuck terminating.",
			repair:   "Run `salvor cluster certs renew`. Or run `kubeadm certs renew front-proxy-client`, then restart the API server's pod.",
			wrong:    "Removing the finalizers of namespaces that are stuck terminating.",
			messages: []string{"x509: certificate has expired", "APIService … 503"},
		},
		{
			code: KubeCertNotYetValid, severity: Critical, needs: []Need{NeedKubeCerts, NeedHost},
			causes: []Code{ClockSkew},
			find:   findKubeCerts(certNotYetValid()), params: []string{"file", "from", "to", "clock"},
			title:    "Kubernetes certificate is not valid yet",
			finding:  "{subject}: certificate {file} is valid only from {from}, and the clock says {clock}.",
			repair:   "Set the clock.",
			wrong:    "Issuing new certificates while the clock is wrong.",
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
