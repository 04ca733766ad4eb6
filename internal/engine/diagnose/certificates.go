package diagnose

import (
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// expiryWarning is how long before its end a certificate becomes a finding.
const expiryWarning = 30 * 24 * time.Hour

func expired(c cluster.Certificate, now time.Time) bool { return now.After(c.NotAfter) }

func notYetValid(c cluster.Certificate, now time.Time) bool { return now.Before(c.NotBefore) }

func expiring(c cluster.Certificate, now time.Time) bool {
	return !expired(c, now) && now.Add(expiryWarning).After(c.NotAfter)
}

func stamp(t time.Time) string { return t.UTC().Format(time.RFC3339) }

// barred tells whether a member shows a server or peer certificate that is not
// valid: it cannot speak, and starting it again does not help.
func barred(m memberView) bool {
	for _, c := range m.facts.Certificates {
		if c.OK && c.Value.Use != "client" && (expired(c.Value, m.now) || notYetValid(c.Value, m.now)) {
			return true
		}
	}
	return false
}

// certsBlock tells whether invalid server or peer certificates stop so many
// members that no quorum can form.
func (v view) certsBlock() bool {
	n := 0
	for _, m := range v.members {
		if barred(m) {
			n++
		}
	}
	return v.voters-n < v.quorum
}

// certsBar tells whether a member that does not serve is barred.
func (v view) certsBar() bool {
	for _, m := range v.with(StateStopped, StateStuck, StateNoQuorum) {
		if barred(m) {
			return true
		}
	}
	return false
}

// unnamed gives the host of the URLs when a certificate names none of them.
func unnamed(c cluster.Certificate, urls []string) string {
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
