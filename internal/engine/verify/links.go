package verify

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/diagnose/chain"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/host/logscan"
)

// links checks every link of every node, whether or not the plan has touched it.
func (v verifier) links(context.Context) casefile.Check {
	const name = string(plan.CheckLinks)
	nodes := v.chain()
	if c, found := v.firstFailure(name, nodes); found {
		return c
	}
	if !chain.AnyWorks(nodes, cluster.LinkEndpoint) {
		return unknown(name, noAPIServerQueried)
	}
	if stale := v.leaseFromBefore(); stale != "" {
		return casefile.Check{Name: name, Result: casefile.Failed, Text: i18n.Textf("%s does not renew its lease", stale)}
	}
	return passed(name, ofLinks(nodes), "verify.links",
		"All components work on %s, clients can read and write, and the controllers renew their leases.", hostsOf(nodes))
}

// chain returns the links of the nodes, apart from an untried network. Of those that a network policy may hide, it keeps only the ones that a node's
// pods fail to use, unless the canary has succeeded there.
func (v verifier) chain() []chain.Node {
	nodes, resolvedOn := chain.Of(v.Facts), v.canaryResolvedOn()
	for i, n := range nodes {
		nodes[i].Links = slices.DeleteFunc(n.Links, func(l chain.Link) bool {
			return l.Untried || l.Filtered && (!l.Unforwarded || slices.Contains(resolvedOn, n.Host))
		})
	}
	return nodes
}

// canaryResolvedOn returns the hosts on which the canary has used DNS.
func (v verifier) canaryResolvedOn() (hosts []string) {
	for _, s := range v.Plan.Steps {
		var r action.CanaryWalked
		if s.Action.Kind() == action.KindWalkCanary && v.decodeResult(s.ID, &r) == nil && r.DNS != "" {
			hosts = append(hosts, s.Host)
		}
	}
	return hosts
}

// untestedDNS says so if a network policy may have stopped all queries, and no pod could make one.
func (v verifier) untestedDNS() (casefile.Check, bool) {
	nodes := chain.Of(v.Facts)
	isFiltered := func(n chain.Node) bool {
		return slices.ContainsFunc(n.Links, func(l chain.Link) bool { return l.Filtered })
	}
	return unchecked(casefile.UntestedDNS, i18n.Textf("whether DNS works, because a network policy may keep the nodes from it. `salvor cluster verify --canary` tests it from a pod")),
		slices.ContainsFunc(nodes, isFiltered) && !chain.AnyWorks(nodes, cluster.LinkDNS) && len(v.canaryResolvedOn()) == 0
}

// untestedNetwork returns a warning if no pod has used the new network of some nodes. Only the canary could show more.
func (v verifier) untestedNetwork() []casefile.Check {
	nodes := slices.DeleteFunc(chain.Of(v.Facts), func(n chain.Node) bool { return !chain.AnyUntried([]chain.Node{n}) })
	if len(nodes) == 0 {
		return nil
	}
	return []casefile.Check{unchecked(casefile.UntestedNetwork,
		i18n.Textf("whether pods can start on %s, because none has used the new network. `salvor cluster verify --canary` tests it", hostsOf(nodes)))}
}

// allLinks checks the links, and says which of them are untested.
func (v verifier) allLinks(ctx context.Context, _ []casefile.Check) []casefile.Check {
	return append([]casefile.Check{v.links(ctx)}, v.untestedNetwork()...)
}

// podChecks is allLinks for a recovery.
func (v verifier) podChecks() []casefile.Check {
	return append([]casefile.Check{v.podLinks()}, v.untestedNetwork()...)
}

// podLinksCheck is the name of the check that podLinks makes.
const podLinksCheck = "pod-links"

// podLinks checks the pod network, Services and DNS after a recovery, on the nodes that can run pods. Other checks cover
// the control plane and the remaining nodes.
func (v verifier) podLinks() casefile.Check {
	var nodes []chain.Node
	for _, n := range v.chain() {
		kubeletFails := slices.ContainsFunc(n.Links, func(l chain.Link) bool { return l.Name.Before(cluster.LinkEtcd) && l.State == chain.Broken })
		n.Links = slices.DeleteFunc(n.Links, func(l chain.Link) bool { return !l.Name.IsForPods() || l.Name == cluster.LinkDiscovery })
		if len(n.Links) > 0 && !kubeletFails {
			nodes = append(nodes, n)
		}
	}
	if c, found := v.firstFailure(podLinksCheck, nodes); found {
		return c
	}
	if c, untested := v.untestedDNS(); untested {
		return c
	}
	if len(nodes) == 0 {
		return unchecked(podLinksCheck, i18n.Textf("no host could observe the pod network, Services and DNS"))
	}
	return passed(podLinksCheck, ofLinks(nodes), "verify.pod-links", "On %s, no sandbox fails, and Services and DNS respond wherever pods use them.", hostsOf(nodes))
}

func hostsOf(nodes []chain.Node) string {
	var hosts []string
	for _, n := range nodes {
		hosts = append(hosts, n.Host)
	}
	return strings.Join(hosts, ", ")
}

// firstFailure returns the check for a link that is broken, or else for one that was not seen to work.
func (v verifier) firstFailure(name string, nodes []chain.Node) (c casefile.Check, found bool) {
	for _, n := range nodes {
		if l, broken := n.Broken(); broken && !c.Final && (!found || v.isFinal(n.Host, l)) {
			c, found = casefile.Check{Name: name, Result: casefile.Failed, Text: about(n.Host, l.Why), Final: v.isFinal(n.Host, l)}, true
		}
	}
	for _, n := range nodes {
		if i := slices.IndexFunc(n.Links, func(l chain.Link) bool { return !l.State.Passed() }); i >= 0 && !found {
			why := i18n.Textf("%s was not seen to work", n.Links[i].Name)
			if n.Links[i].Filtered {
				why = n.Links[i].Why
			}
			return unknown(name, about(n.Host, why)), true
		}
	}
	return c, found
}

// isFinal reports whether waiting cannot fix a broken link: an object is missing, the host has found what to change, or a
// program keeps exiting for a reason of its own.
func (v verifier) isFinal(host string, l chain.Link) bool {
	h, _ := v.Facts.Host(host)
	setup, known := h.Node.Setup.Get()
	needsChange := known && setup.Remedy.Trouble.Link == l.Name && !setup.Remedy.OnlyRestarts() && l.Error != ""
	keepsExiting := l.Error != "" && !l.Name.IsForPods() && !logscan.IsTemporary(l.Program, l.Error) && !slices.Contains(v.Plan.Hosts(), host)
	return l.InAPI && l.Name != cluster.LinkEndpoint && !l.Name.IsForPods() || needsChange || keepsExiting
}

// renewDeadline is how long a leader keeps working without renewing its lease.
const renewDeadline = 10 * time.Second

// leaseFromBefore returns a controller whose lease is not abandoned yet, but was not renewed lately either.
func (v verifier) leaseFromBefore() string {
	for _, h := range v.Facts.Hosts {
		leases, known := chain.LeasesSeenBy(h)
		if !known { // its link is unknown
			continue
		}
		for _, l := range leases.All {
			if age := leases.Age(l, v.Facts.Hosts); age > renewDeadline && age <= chain.AbandonedLeaseAge+chain.ExtraLeaseTime(l) {
				return l.Name
			}
		}
	}
	return ""
}
