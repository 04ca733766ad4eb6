package metrics

import "github.com/salvor-project/salvor/internal/repair/certs"

// Certificates returns the validity periods of the certificates on each host.
func Certificates(hosts []certs.HostReport) Set {
	var s Set
	for _, h := range hosts {
		s.Add("salvor_certificates_seen", "Whether the host's certificates could be read.", Bool(h.List != nil), "host", h.Host)
		if h.List == nil {
			continue
		}
		for _, c := range h.Certificates {
			labels := []string{"host", h.Host, "path", c.Source, "subject", c.Subject, "use", c.Use, "serial", c.Serial}
			s.Add("salvor_certificate_not_after_seconds", "When the certificate expires.", float64(c.NotAfter.Unix()), labels...)
			s.Add("salvor_certificate_not_before_seconds", "When the certificate becomes valid.", float64(c.NotBefore.Unix()), labels...)
		}
		for _, p := range h.Ports {
			s.Add("salvor_served_certificate_not_after_seconds", "When the certificate served on a port expires.", float64(p.Certificate.NotAfter.Unix()),
				"host", h.Host, "program", p.Program, "url", p.URL)
		}
		for _, program := range h.ProgramsToRestart() {
			s.Add("salvor_certificate_not_loaded", "A component that has to be restarted to use the certificate on disk; always 1.", 1, "host", h.Host, "program", program)
		}
		s.Add("salvor_certificate_files_unread", "Number of configured certificate files that could not be read.", float64(len(h.Unread)), "host", h.Host)
	}
	return s
}
