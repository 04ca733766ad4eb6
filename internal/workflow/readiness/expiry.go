package readiness

import (
	"context"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/pki"
	"github.com/salvor-project/salvor/internal/repair/certs"
	"github.com/salvor-project/salvor/internal/workflow"
)

const day = 24 * time.Hour

// Expiries says when a cluster's certificates expire.
type Expiries struct {
	// Managed is true if the provider owns the certificates.
	Managed bool
	// Groups is sorted by expiry, soonest first.
	Groups []ExpiryGroup
	// Remedies are the commands for the certificates that are due.
	Remedies []string
	// Unread names the hosts and files that could not be read, with the reasons.
	Unread []i18n.Text
}

// ExpiryGroup is the certificates, or the CAs, that expire on the same day and have the same state.
type ExpiryGroup struct {
	CA bool
	// State is judged by each host's clock. A certificate is expiring within its cluster.NoticePeriod.
	State pki.State
	// Expires is the earliest expiry in the group.
	Expires time.Time
	// Hosts lists the hosts by the file or URL of their certificate.
	Hosts map[string][]string
}

// ReadExpiries lists the certificates of all hosts.
func ReadExpiries(ctx context.Context, w *workflow.Workflow) (Expiries, error) {
	cfg, err := w.Config()
	if err != nil || cfg.Managed != nil {
		return Expiries{Managed: cfg.Managed != nil}, err
	}
	fleet, err := w.Fleet(cfg)
	if err != nil {
		return Expiries{}, err
	}
	defer fleet.Close()
	return GroupExpiries(fleet.Certificates(ctx, w.ObserveTimeout())), ctx.Err()
}

// GroupExpiries groups the certificates in the hosts' files, and those that are only served.
func GroupExpiries(hosts []certs.HostReport) (e Expiries) {
	for _, h := range hosts {
		if h.List == nil {
			if !h.Gone {
				e.Unread = append(e.Unread, i18n.Textf("%s: %s", h.Host, h.Explain()))
			}
			continue
		}
		for _, u := range h.Unread {
			e.Unread = append(e.Unread, i18n.Textf("%s: %s: %s", h.Host, u.Path, u.Explain()))
		}
		for _, c := range h.Certificates {
			e.add(h, c.Certificate, c.Source, c.CA())
		}
		for _, p := range h.Ports {
			if p.File == "" || p.Outdated {
				e.add(h, p.Certificate, p.URL, false)
			}
		}
	}
	slices.SortStableFunc(e.Groups, func(a, b ExpiryGroup) int { return a.Expires.Compare(b.Expires) })
	return e
}

func (e *Expiries) add(h certs.HostReport, c cluster.Certificate, source string, ca bool) {
	state := h.State(c, cluster.NoticePeriod(c))
	if remedy := h.Remedy(c); cluster.UrgencyAt(c, h.At) >= cluster.Due && !slices.Contains(e.Remedies, remedy) {
		e.Remedies = append(e.Remedies, remedy)
	}
	i := slices.IndexFunc(e.Groups, func(g ExpiryGroup) bool {
		return g.CA == ca && g.State == state && g.Expires.Truncate(day).Equal(c.NotAfter.Truncate(day))
	})
	if i < 0 {
		i, e.Groups = len(e.Groups), append(e.Groups, ExpiryGroup{ca, state, c.NotAfter, map[string][]string{}})
	}
	g := &e.Groups[i]
	g.Hosts[source] = slices.Compact(append(g.Hosts[source], h.Host))
	if c.NotAfter.Before(g.Expires) {
		g.Expires = c.NotAfter
	}
}
