package command

import (
	"time"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/humantime"
	"github.com/salvor-project/salvor/internal/base/pki"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/daemon/metrics"
	"github.com/salvor-project/salvor/internal/repair/certs"
	"github.com/salvor-project/salvor/internal/workflow"
	"github.com/salvor-project/salvor/internal/workflow/gather"
)

// certsOptions holds the flags of `salvor cluster certs`.
type certsOptions struct {
	failOn  string
	timeout time.Duration
}

// Certs returns `salvor cluster certs`.
func Certs(sess *session.Session) *cobra.Command {
	var opts certsOptions
	c := &cobra.Command{
		Use:         "certs",
		Short:       "List certificates, their expiry dates and the components that use them",
		Annotations: session.Needs(cluster.FeatureHosts),
		Long: `List the certificates on the hosts in salvor.yaml and on the workers: certificate
files, kubeconfigs, kubelet certificates, CAs, and the certificate that each port
actually serves. Components that have not loaded a renewed certificate are
reported. The cluster does not need to be running, and nothing is changed.

The exit code is 3 if a certificate is invalid, unreadable, not loaded, or expires
within --within. Use -o prometheus to get metrics.`,
		Args: cobra.NoArgs,
	}
	list := &cobra.Command{Use: "list", Short: "List certificates (same as \"salvor cluster certs\")", Long: c.Long, Args: cobra.NoArgs}
	for _, each := range []*cobra.Command{c, list} {
		each.Flags().StringVar(&opts.failOn, "within", "", "also exit with 3 if a certificate expires within this `DURATION`, such as 30d or 12h")
		each.Flags().DurationVar(&opts.timeout, "budget", workflow.DefaultTimeout, "timeout for querying all hosts")
		each.PreRunE = sess.Formats("text", "json", "prometheus")
		each.RunE = func(c *cobra.Command, _ []string) error { return listCerts(sess, c, opts) }
	}
	c.AddCommand(list, renewCommand(sess))
	c.AddCommand(rekeyCommands(sess)...)
	return c
}

func listCerts(sess *session.Session, c *cobra.Command, opts certsOptions) error {
	if opts.timeout <= 0 {
		return exit.Usagef("invalid --budget %s: pass a positive duration such as 30s", opts.timeout)
	}
	var within time.Duration
	if opts.failOn != "" {
		var err error
		if within, err = humantime.ParseDuration(opts.failOn); err != nil {
			return exit.Usagef("--within: %w", err)
		}
	}
	fleet, err := sess.Fleet()
	if err != nil {
		return err
	}
	defer fleet.Close()
	if sess.UI.Format != "prometheus" { // a collector runs often, and needs the same series each time
		w := *sess.Workflow()
		w.Timeout = opts.timeout
		gather.AddWorkers(c.Context(), &w, fleet, "")
	}
	hosts := fleet.Certificates(c.Context(), opts.timeout)
	if err := c.Context().Err(); err != nil {
		return err
	}
	sum := summarizeCerts(hosts, within)
	switch sess.UI.Format {
	case "json":
		err = sess.UI.JSON("Certificates", CertsDocument{hosts, sum})
	case "prometheus":
		err = sess.UI.Raw(metrics.Certificates(hosts).Text())
	default:
		err = showCerts(sess.UI, hosts, sum, opts.failOn)
	}
	if err != nil {
		return err
	}
	return sum.exitError()
}

// CertsDocument lists the certificates of all hosts, in the order of salvor.yaml.
type CertsDocument struct {
	Hosts []certs.HostReport `json:"hosts"`
	// Summary has the totals over all hosts.
	Summary CertsSummary `json:"summary"`
}

// CertsSummary counts certificates by state.
type CertsSummary struct {
	Certificates int `json:"certificates"`
	Expired      int `json:"expired"`
	NotYetValid  int `json:"notYetValid"`
	// Untrusted counts the servers whose API certificate is not signed by the cluster's CA.
	Untrusted int `json:"untrusted,omitempty"`
	// Ending counts the valid certificates that expire within --within.
	Ending int `json:"ending"`
	// Restart counts the components that need a restart, once per host.
	Restart int `json:"restart"`
	// Unread counts the files that are referenced but missing or corrupt. Unseen counts the hosts
	// that did not respond and the files that Salvor has no permission to read.
	Unread int `json:"unread"`
	Unseen int `json:"unseen"`
	// First is the earliest expiry time of any valid certificate.
	First time.Time `json:"first,omitzero"`
}

// summarizeCerts counts the certificates of all hosts. One that expires in less than within is Ending.
func summarizeCerts(hosts []certs.HostReport, within time.Duration) CertsSummary {
	var s CertsSummary
	for _, m := range hosts {
		if m.List == nil {
			if !m.Gone {
				s.Unseen++
			}
			continue
		}
		s.Restart += len(m.ProgramsToRestart())
		for _, u := range m.Unread {
			if u.Denied {
				s.Unseen++
			} else {
				s.Unread++
			}
		}
		for _, c := range m.Certificates {
			s.count(c.Certificate, m.State(c.Certificate, within))
			if c.Untrusted {
				s.Untrusted++
			}
		}
	}
	return s
}

func (s *CertsSummary) count(c cluster.Certificate, state pki.State) {
	s.Certificates++
	switch state {
	case pki.Expired:
		s.Expired++
	case pki.NotYetValid:
		s.NotYetValid++
	case pki.Expiring:
		s.Ending++
	}
	if (state == pki.Valid || state == pki.Expiring) && (s.First.IsZero() || c.NotAfter.Before(s.First)) {
		s.First = c.NotAfter
	}
}

// exitError returns the error that selects the exit code.
func (s CertsSummary) exitError() error {
	switch {
	case s.Expired+s.NotYetValid+s.Untrusted+s.Ending+s.Restart+s.Unread > 0:
		return exit.ErrFindings
	case s.Unseen > 0 || s.Certificates == 0:
		return workflow.ErrUnobserved
	}
	return nil
}
