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
			title:    "Component serves an expired certificate",
			finding:  "{subject}: {component} serves a certificate at {url} that expired at {to}. This affects only clients that verify it, such as logs, exec and metrics.",
			repair:   "Restart the component. The controller manager and the scheduler then generate a new certificate. For the kubelet, first move kubelet.crt and kubelet.key away, or with serverTLSBootstrap, approve its CSR instead.",
			wrong:    "Mistaking it for the cause of an API outage.",
			messages: []string{"x509: certificate has expired or is not yet valid", "Error from server: Get \"https://…:10250/containerLogs/…\": tls: failed to verify certificate"},
		},
		{
			code: KubeCertExpiring, severity: Warning, needs: []Need{NeedKubeCerts},
			find: findKubeCerts(certExpiring()), params: []string{"file", "from", "to", "clock"},
			title:   "Kubernetes certificate expires soon",
			finding: "{subject}: certificate {file} expires at {to}.",
			repair:  "`salvor cluster certs renew` renews all of them on all control plane nodes and restarts what needs it. Or run `kubeadm certs renew all` on each node, restart the static pods, and check which certificates the ports serve. That command does not renew kubelet.conf. Neither renews a CA: `salvor cluster certs` names the command for one.",
			wrong:   "Renewing on one node only.",
		},
		{
			code: APIServesOldCert, severity: Warning, needs: []Need{NeedKubeCerts, NeedAPIServers},
			causes: []Code{APICertExpired},
			find:   findAPIServesOldCert, params: []string{"url", "served", "disk"},
			title:      "API server serves an old certificate",
			finding:    "{subject}: {url} still serves a certificate that expires at {served}; the one on disk expires at {disk}.",
			repair:     "Move the manifest of kube-apiserver away for 20 s and back.",
			wrong:      "Relying on `kubeadm certs check-expiration`: it reads only the files.",
			references: []string{"kubernetes/kubernetes#102556", "kubesphere/kubesphere#6185"},
		},
		{
			code: RenewalPartial, severity: Warning, needs: []Need{NeedKubeCerts},
			find: findPartialRenewal, params: []string{"roles"},
			title:   "Certificates renewed on some nodes only",
			finding: "Certificates ({roles}) were renewed on some control plane nodes but not on others, so whether a request fails depends on the node that handles it.",
			repair:  "`salvor cluster certs renew` renews them on the other nodes too, and restarts what needs it.",
			wrong:   "Checking one node only.",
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
