package diagnose

import (
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// expiryWarning is how long before its expiry a certificate is reported.
const expiryWarning = 30 * 24 * time.Hour

func expired(c cluster.Certificate, now time.Time) bool { return now.After(c.NotAfter) }

func notYetValid(c cluster.Certificate, now time.Time) bool { return now.Before(c.NotBefore) }

func expiring(c cluster.Certificate, now time.Time) bool {
	return !expired(c, now) && now.Add(expiryWarning).After(c.NotAfter)
}

func formatTime(t time.Time) string { return t.UTC().Format(time.RFC3339) }

// hasInvalidCert reports whether a member's server or peer certificate is expired or not yet valid.
// The member then cannot communicate, and a restart does not help.
func hasInvalidCert(m memberView) bool {
	for _, c := range m.facts.Certificates {
		if c.OK && c.Value.Use != "client" && (expired(c.Value, m.now) || notYetValid(c.Value, m.now)) {
			return true
		}
	}
	return false
}

// certsBlockQuorum reports whether so many members have invalid certificates that no quorum can form.
func (v view) certsBlockQuorum() bool {
	n := 0
	for _, m := range v.members {
		if hasInvalidCert(m) {
			n++
		}
	}
	return v.voters-n < v.quorum
}

// certsBlockMember reports whether a member that is not serving has an invalid certificate.
func (v view) certsBlockMember() bool {
	for _, m := range v.inState(StateStopped, StateStuck, StateNoQuorum) {
		if hasInvalidCert(m) {
			return true
		}
	}
	return false
}

// uncoveredHost returns a host from urls if the certificate is valid for none of them, or else "".
func uncoveredHost(c cluster.Certificate, urls []string) string {
	bad := ""
	for _, u := range urls {
		host := urlHost(u)
		if !strings.HasPrefix(u, "https://") || host == "" || loopback(host) || host == "localhost" {
			return ""
		}
		named := false
		for _, n := range append(append([]string{}, c.IPs...), c.DNSNames...) {
			wild, ok := strings.CutPrefix(n, "*.")
			_, rest, _ := strings.Cut(host, ".")
			named = named || strings.EqualFold(n, host) || ok && strings.EqualFold(wild, rest)
		}
		if named {
			return ""
		}
		bad = host
	}
	return bad
}
