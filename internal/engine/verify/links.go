package verify

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/diagnose/chain"
	"github.com/salvor-project/salvor/internal/engine/plan"
)

// links checks that each host of the plan works from its runtime to its controllers, and that clients
// can read and write.
func (v verifier) links(context.Context) casefile.Check {
	const name = string(plan.CheckLinks)
	nodes := chain.Of(v.Facts)
	for _, n := range nodes {
		if !slices.Contains(v.Plan.Hosts(), n.Host) {
			continue
		}
		if l, broken := n.Broken(); broken {
			return casefile.Check{Name: name, Result: casefile.Failed, Text: about(n.Host, l.Why)}
		}
		if i := slices.IndexFunc(n.Links, func(l chain.Link) bool { return l.State != chain.Working }); i >= 0 {
			return unknown(name, about(n.Host, i18n.Textf("%s was not seen to work", n.Links[i].Name)))
		}
	}
	if !chain.AnyWorks(nodes, cluster.LinkEndpoint) {
		return unknown(name, noAPIServerQueried)
	}
	if stale := v.leaseFromBefore(); stale != "" {
		return casefile.Check{Name: name, Result: casefile.Failed, Text: i18n.Textf("%s does not renew its lease", stale)}
	}
	return passed(name, "verify.links",
		"All components work on %s, clients can read and write, and the controllers renew their leases.",
		strings.Join(v.Plan.Hosts(), ", "))
}

// leaseFromBefore returns a controller whose lease is not abandoned yet, but was not renewed lately either.
func (v verifier) leaseFromBefore() string {
	const renewDeadline = 10 * time.Second
	for _, h := range v.Facts.Hosts {
		o := h.Node.Objects.Value
		for _, l := range o.Leases.Value {
			if age := chain.LeaseAge(o, l, v.Facts.Hosts); age > renewDeadline && age <= chain.AbandonedLeaseAge {
				return l.Name
			}
		}
	}
	return ""
}
