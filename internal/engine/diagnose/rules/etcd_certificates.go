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
			title:    "CA has expired",
			finding:  "{subject}: the CA {file} expired at {to} (the clock says {clock}). No certificate that it signed is valid any more.",
			repair:   "Sign the CA again with the same key and subject, so that the certificates it issued stay valid: `openssl x509 -in ca.crt -signkey ca.key -days 3650 -out new.crt`. This also works before it expires. Copy it to every host, and restart the components that use it, one host at a time.",
			wrong:    "Creating a CA with a new key: every kubelet, token and webhook CA bundle must then be updated.",
			messages: []string{"x509: certificate has expired", "x509: certificate signed by unknown authority"},
		},
		{
			code: CertExpired, severity: Critical, needs: []Need{NeedCertificates, NeedHost},
			causes: []Code{ClockSkew, CAExpired},
			find:   findCerts(view.Expired), params: []string{"file", "from", "to", "clock"},
			title:      "etcd certificate has expired",
			finding:    "{subject}: certificate {file} expired at {to} (the host's clock says {clock}). The data is not the problem.",
			repair:     "Check the clock, then run `salvor cluster certs renew`. It issues new certificates from the same CA on all hosts, and restarts only the components that do not reload them.",
			wrong:      "Restoring a snapshot: restored members fail on the same certificate. Restarting members that still serve on old connections: a warning becomes an outage.",
			messages:   []string{"remote error: tls: expired certificate", "remote error: tls: bad certificate", "rejected connection on peer endpoint", "transport: authentication handshake failed: … certificate has expired or is not yet valid"},
			references: []string{"kubernetes/kubeadm#581", "kubernetes/kubernetes#78382"},
		},
		{
			code: CertNotYetValid, severity: Critical, needs: []Need{NeedCertificates, NeedHost},
			causes: []Code{ClockSkew},
			find:   findCerts(view.NotYetValid), params: []string{"file", "from", "to", "clock"},
			title:    "etcd certificate is not valid yet",
			finding:  "{subject}: certificate {file} is valid only from {from}, and the host's clock says {clock}. Check the clock before you issue new certificates.",
			repair:   "Set the clock. Then the certificate is valid.",
			wrong:    "Issuing new certificates: they are wrong as soon as the clock is right.",
			messages: []string{"current time … is before …", "remote error: tls: expired certificate"},
		},
		{
			code: CertExpiring, severity: Warning, needs: []Need{NeedCertificates},
			find: findCerts(expiresSoon), params: []string{"file", "from", "to", "clock"},
			title:   "etcd certificate expires soon",
			finding: "{subject}: certificate {file} expires at {to}. A running etcd may hide this until its next restart, so renew it in advance.",
			repair:  "Run `salvor cluster certs renew` before it expires. It also checks that the new certificate is served. It renews no CA: for one, see `salvor explain ca-expired`.",
			wrong:   "Waiting because the cluster is healthy: open connections hide an expired peer certificate until the next restart.",
		},
		{
			code: ServesOldCert, severity: Warning, needs: []Need{NeedCertificates},
			find: findServesOldCert, params: []string{"served", "file"},
			title:   "etcd serves an old certificate",
			finding: "{subject} serves a different certificate at {served} than the one in {file}.",
			repair:  "Check which file its flags name, and renew that one. etcd loads a changed file at the next connection.",
			wrong:   "Checking only the files: what matters is the certificate that the port serves.",
		},
		{
			code: CertWrongName, severity: Critical, needs: []Need{NeedCertificates},
			find: findCertsWithWrongName, params: []string{"file", "name"},
			title:      "etcd certificate lacks the member's address",
			finding:    "{subject}: certificate {file} does not include {name}; the other members reject it.",
			repair:     "Reissue it with that address in its SANs, or give the host its old address back. The same error appears if connections now come from a virtual IP, so check remote-addr in the log.",
			wrong:      "Disabling the check permanently (`--peer-skip-client-san-verification`).",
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
