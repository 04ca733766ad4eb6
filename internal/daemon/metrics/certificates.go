package metrics

import (
	"fmt"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/repair/certs"
)

// Certificates renders the validity periods of the certificates on each host.
func Certificates(machines []certs.HostReport) string {
	var b strings.Builder
	head(&b, "salvor_certificates_seen", "Whether the host's certificates could be read.")
	for _, m := range machines {
		seen := 0
		if m.List != nil {
			seen = 1
		}
		fmt.Fprintf(&b, "salvor_certificates_seen{host=%s} %d\n", label(m.Host), seen)
	}
	each := func(f func(certs.HostReport)) {
		for _, m := range machines {
			if m.List != nil {
				f(m)
			}
		}
	}
	for _, t := range []struct {
		name, help string
		of         func(certs.Certificate) time.Time
	}{{"salvor_certificate_not_after_seconds", "When the certificate expires.", func(c certs.Certificate) time.Time { return c.NotAfter }},
		{"salvor_certificate_not_before_seconds", "When the certificate becomes valid.", func(c certs.Certificate) time.Time { return c.NotBefore }}} {
		head(&b, t.name, t.help)
		each(func(m certs.HostReport) {
			for _, c := range m.Certificates {
				fmt.Fprintf(&b, "%s{host=%s,path=%s,subject=%s,use=%s,serial=%s} %d\n", t.name, label(m.Host), label(c.Source), label(c.Subject), label(c.Use), label(c.Serial), t.of(c).Unix())
			}
		})
	}
	head(&b, "salvor_served_certificate_not_after_seconds", "When the certificate served on a port expires.")
	each(func(m certs.HostReport) {
		for _, p := range m.Ports {
			fmt.Fprintf(&b, "salvor_served_certificate_not_after_seconds{host=%s,program=%s,url=%s} %d\n", label(m.Host), label(p.Program), label(p.URL), p.Certificate.NotAfter.Unix())
		}
	})
	head(&b, "salvor_certificate_not_loaded", "A component that has to be restarted to use the certificate on disk; always 1.")
	each(func(m certs.HostReport) {
		for _, p := range m.Restart() {
			fmt.Fprintf(&b, "salvor_certificate_not_loaded{host=%s,program=%s} 1\n", label(m.Host), label(p))
		}
	})
	head(&b, "salvor_certificate_files_unread", "Number of configured certificate files that could not be read.")
	each(func(m certs.HostReport) {
		fmt.Fprintf(&b, "salvor_certificate_files_unread{host=%s} %d\n", label(m.Host), len(m.Unread))
	})
	return b.String()
}
