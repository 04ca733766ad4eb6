package status

import (
	"context"
	"path/filepath"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/pki"
	"github.com/salvor-project/salvor/internal/base/verdict"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/repair/certs"
)

// readCertificates lists the certificates of the hosts that the observation reached.
func readCertificates(ctx context.Context, fleet *rpc.Fleet, facts cluster.Facts) []certs.HostReport {
	if fleet.Config.Managed != nil {
		return nil
	}
	return wait.Parallel(fleet.Hosts(), func(h *rpc.Host) certs.HostReport {
		r := certs.HostReport{Host: h.Name, Gone: h.Gone}
		if seen, _ := facts.Host(h.Name); seen.Reached.OK {
			if list, _, err := h.Certificates(ctx, fleet.Config); err == nil {
				r.List = &list
			}
		}
		return r
	})
}

func checkCertificates(hosts []certs.HostReport) Certificates {
	first := Certificates{Check: notApplicable(i18n.Textf("no certificates are in use"))}
	var concerns []Check
	var unread []string
	for _, h := range hosts {
		if h.Gone {
			continue
		}
		if h.List == nil || len(h.Unread) > 0 {
			unread = append(unread, h.Host)
		}
		for _, c := range certificatesOf(h) {
			check := checkExpiry(h, c)
			if first.Expires.IsZero() || c.NotAfter.Before(first.Expires) {
				first = Certificates{check, c.NotAfter, h.Host, c.Source}
			}
			if !check.State.Passed() {
				concerns = append(concerns, check)
			}
		}
	}
	if len(unread) > 0 {
		text := i18n.Textf("unknown on %s", strings.Join(unread, ", "))
		if !first.Expires.IsZero() {
			text = i18n.Join([]i18n.Text{text, first.Text}, "; ")
		}
		concerns = append(concerns, Check{State: Unknown, Text: text, Next: "salvor cluster certs"})
	}
	if first.State.Passed() && len(unread) == 0 {
		first.Check = Passed(certs.Evidence(hosts), first.Text)
	}
	first.Check = worst(append([]Check{first.Check}, concerns...)...)
	return first
}

// certificatesOf returns the certificates in a host's files, and those that its ports serve, which
// may be older.
func certificatesOf(h certs.HostReport) (all []cluster.Certificate) {
	if h.List == nil {
		return nil
	}
	for _, c := range h.Certificates {
		all = append(all, c.Certificate)
	}
	for _, p := range h.Ports {
		all = append(all, p.Certificate)
	}
	return all
}

// checkExpiry judges a certificate by its host's clock.
func checkExpiry(h certs.HostReport, c cluster.Certificate) Check {
	renew, urgency := h.Remedy(c), cluster.UrgencyAt(c, h.At)
	name, left := filepath.Base(c.Source), c.NotAfter.Sub(h.At)
	expires := i18n.Textf("next expiry in %s (%s on %s)", i18n.Ago(left), name, h.Host)
	if urgency >= cluster.Due && renew != certs.RenewCommand { // other certificates may expire before it
		expires = i18n.Textf("a CA expires in %s (%s on %s)", i18n.Ago(left), name, h.Host)
	}
	switch state := h.State(c, 0); {
	case state == pki.Expired:
		return problem(i18n.Textf("expired %s ago (%s on %s)", i18n.Ago(-left), name, h.Host), renew)
	case state == pki.NotYetValid:
		return problem(i18n.Textf("not valid yet (%s on %s)", name, h.Host), "salvor cluster certs")
	case urgency == cluster.Imminent:
		return problem(expires, renew)
	case urgency >= cluster.Due:
		return remark(expires, renew)
	}
	return Passed(verdict.Read(h.Host+": "+c.Source, nil), expires)
}
