// Package certs lists the control plane certificates on a host, decides which to renew, and issues
// their replacements. It writes no files, and never returns a private key that it has read.
package certs

import (
	"cmp"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/pki"
)

// HostReport is the result of listing one host's certificates.
type HostReport struct {
	Host string `json:"host"`
	// Why explains in English why the host has no list. In that case, the time and all other
	// fields of the list are absent.
	Why string `json:"why,omitempty"`
	// WhyText is Why as a translatable message. It can be absent even if Why is set.
	WhyText i18n.Text `json:"whyText,omitzero"`
	// Gone is true if the host is marked as gone in the configuration.
	Gone bool `json:"gone,omitempty"`
	// Behind is how far the host's clock is behind the coordinator's. It is negative if the clock
	// is ahead.
	Behind cluster.Duration `json:"behind,omitzero"`
	*List
}

// Explain returns why the host has no list, for printing.
func (m HostReport) Explain() i18n.Text { return i18n.Recorded(m.Why, m.WhyText) }

// List is the certificates of one host.
type List struct {
	// At is the time on the host's clock, which its components use to check validity.
	At           time.Time     `json:"at"`
	Certificates []Certificate `json:"certificates"`
	// Ports are the TLS ports that responded, with the certificates that they present.
	Ports []Port `json:"ports,omitempty"`
	// Unread are the referenced files that could not be read.
	Unread []Unread `json:"unread,omitempty"`
	// Validity is kubeadm's certificateValidityPeriod, if a file on this host sets it.
	Validity cluster.Duration `json:"validity,omitzero"`
	// IssuedBy names the distribution, if it renews its certificates itself when it starts.
	IssuedBy string `json:"issuedBy,omitempty"`
}

// Certificate is a certificate in a file. Its source is the path that components are configured
// with, and its use is "ca", "server" or "client". Whether it is a stranger is not checked.
type Certificate struct {
	cluster.Certificate
	// Embedded is true if the file is a kubeconfig.
	Embedded bool `json:"embedded,omitempty"`
	// File is the real path, if the source is a symbolic link.
	File string `json:"file,omitempty"`
	// Digest is the SHA-256 of the whole file.
	Digest string `json:"digest"`
	// PublicKey is the SHA-256 of the public key. It stays the same when a CA is renewed.
	PublicKey string `json:"publicKey"`
	// Key is the path of the private key, or empty if the key is not on this host.
	Key string `json:"key,omitempty"`
	// WrongKey is true if the configured key file is missing or does not match the certificate.
	WrongKey bool `json:"wrongKey,omitempty"`
	// Signer is the path of the issuing CA's certificate, or empty if that is not on this host.
	Signer string `json:"signer,omitempty"`
	// SignerPublicKey is the SHA-256 of the issuing CA's public key.
	SignerPublicKey string `json:"signerPublicKey,omitempty"`
	// DER is the certificate itself. It is set if another host has to sign its replacement.
	DER []byte `json:"der,omitempty"`
	// SelfSigned is true for a root CA, and for a certificate that a component generated for
	// itself, as kubelets do.
	SelfSigned bool `json:"selfSigned,omitempty"`
	// Users are the components that are configured to use the certificate.
	Users []User `json:"users,omitempty"`
	// Reissue is set if the distribution renews the certificate: "at-start", "if-missing" or "from-secret".
	Reissue Reissue `json:"reissue,omitempty"`
	// Untrusted is true if the certificate in the servers' shared Secret is not signed by the cluster's CA.
	Untrusted bool `json:"untrusted,omitempty"`
}

// User is a component that is configured to use a certificate.
type User struct {
	Program string `json:"program"`
	// Reloads is true if the component picks up a renewed certificate without a restart.
	Reloads bool `json:"reloads"`
	// NeedsRestart is true if the component still uses the previous certificate and needs a restart.
	NeedsRestart bool `json:"former,omitempty"`
}

// Port is a TLS port of a component.
type Port struct {
	Program string `json:"program"`
	URL     string `json:"url"`
	// Certificate is the certificate that the port presents.
	Certificate cluster.Certificate `json:"certificate"`
	// File is the path of the certificate that the port should present. It is empty if the
	// component generates its own.
	File string `json:"file,omitempty"`
	// Outdated is true if the port presents a different certificate than the one in the file.
	Outdated bool `json:"former,omitempty"`
}

// Unread is a file that could not be read.
type Unread struct {
	Path string `json:"path"`
	// Why is the error, in English.
	Why string `json:"why"`
	// WhyText is Why as a translatable message.
	WhyText i18n.Text `json:"whyText,omitzero"`
	// Denied is true if the error was a lack of permission.
	Denied bool `json:"denied,omitempty"`
	// Reissue is set if the distribution can issue the file again.
	Reissue Reissue `json:"reissue,omitempty"`
}

// Explain returns why the file could not be read, for printing.
func (u Unread) Explain() i18n.Text { return i18n.Recorded(u.Why, u.WhyText) }

// RealPath returns the path of the certificate's file, after following symbolic links.
func (c Certificate) RealPath() string {
	return cmp.Or(c.File, c.Source)
}

// CA reports whether c is a CA certificate.
func (c Certificate) CA() bool { return c.Use == useCA }

// The uses of a certificate.
const (
	useCA     = "ca"
	useServer = "server"
	useClient = "client"
)

// State returns a certificate's validity state according to the host's clock.
func (l List) State(c cluster.Certificate, within time.Duration) pki.State {
	return pki.ValidityAt(c, l.At, within)
}

// ProgramsToRestart returns the components that still use a replaced certificate, or an expired one that they
// generated themselves, in the order in which to restart them.
func (l List) ProgramsToRestart() []string {
	var out []string
	add := func(program string) {
		program = cmp.Or(l.IssuedBy, program) // it contains all components
		if !slices.Contains(out, program) {
			out = append(out, program)
		}
	}
	for _, c := range l.Certificates {
		for _, u := range c.Users {
			if u.NeedsRestart {
				add(u.Program)
			}
		}
	}
	for _, p := range l.Ports {
		// A component that generates its own certificate does so again when it starts.
		if p.Outdated || p.File == "" && l.State(p.Certificate, 0) == pki.Expired {
			add(p.Program)
		}
	}
	slices.SortFunc(out, func(a, b string) int { return startOrder(a) - startOrder(b) })
	return out
}

func startOrder(program string) int {
	return slices.Index([]string{programEtcd, programAPIServer, programControllers, programScheduler, programKubelet}, program)
}

// MaxClockSkew is the largest difference between a host's clock and the coordinator's that still
// allows a renewal.
const MaxClockSkew = time.Minute
