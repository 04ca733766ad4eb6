package rules

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/chain"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// Finding codes for a cluster that does not work for its users.
const (
	LinkBroken  Code = "control-plane-component-failed"
	WorkersDown Code = "workers-not-ready"
	PodsCutOff  Code = "pod-networking-failed"
)

// linkRules detects what keeps users from working if no other rule has explained it.
func linkRules() []rule {
	return []rule{
		{
			code: LinkBroken, severity: Critical, needs: []Need{NeedSetup},
			find: findBrokenLinks, params: []string{"why"},
			transient: true,
			title:     "Part of the control plane does not work",
			finding:   "{subject}: {why}.",
			repair:    "Correct the cause of that error. `salvor cluster changes` lists what has changed since the node last worked.",
			wrong:     "Restoring etcd, or reinstalling the node.",
			messages:  []string{"User \"kubernetes-admin\" cannot list resource", "Startup probe failed: HTTP probe failed with statuscode: 401"},
		},
		{
			code: WorkersDown, severity: Critical, needs: []Need{NeedObjects},
			find: findWorkersDown, params: []string{"names"},
			transient: true,
			title:     "No worker node is Ready",
			finding:   "All worker nodes are NotReady ({names}), so their workloads cannot run.",
			repair:    "Add them to salvor.yaml or pass them with --host, so that `salvor diagnose` can name the cause.",
			wrong:     "Deleting the Node objects.",
		},
		{
			code: PodsCutOff, severity: Critical, needs: []Need{NeedSetup, NeedObjects},
			find: findPodsCutOff, params: []string{"names", "why"},
			transient: true,
			title:     "The pod network, Services or DNS do not work",
			finding:   "{names}: {why}.",
			repair:    "Correct the cause of that error. `salvor cluster changes` lists what has changed.",
			wrong:     "Restoring etcd: its data is intact.",
			messages: []string{"Failed to create pod sandbox", "failed to find plugin \"…\" in path", "no IP addresses available in range set",
				"dial tcp 10.96.0.1:443: i/o timeout", "Temporary failure in name resolution"},
		},
	}
}

// findBrokenLinks leaves hosts to their own rules, and etcd too unless the kubelet fails to start it.
func findBrokenLinks(v view.Cluster) (out []occurrence) {
	for _, n := range v.Chain {
		l, broken := n.Broken()
		hasOwnRules := l.Name == cluster.LinkHost || l.Name == cluster.LinkEtcd && !l.Refused || l.Name.IsForPods()
		if broken && !hasOwnRules && (v.Facts.Config.IsControlPlane(n.Host) || l.Refused) {
			out = append(out, occurrence{subject: n.Host, link: l.Name, args: []any{l.Why}, evidence: []i18n.Text{l.Why}})
		}
	}
	return out
}

// findPodsCutOff reports only the earliest link, which explains the later ones on all nodes. Discovery has its own rule.
func findPodsCutOff(v view.Cluster) []occurrence {
	first, nodes := chain.BrokenForPods(v.Chain)
	if len(nodes) == 0 || first.Name == cluster.LinkDiscovery {
		return nil
	}
	s, names := occurrence{subject: "kubernetes", link: first.Name}, []string(nil)
	for _, n := range nodes {
		l, _ := n.Broken()
		names, s.evidence = append(names, n.Host), append(s.evidence, i18n.Textf("%s: %s", n.Host, l.Why))
	}
	s.args = []any{view.FirstFew(names), first.Why}
	return []occurrence{s}
}

func findWorkersDown(v view.Cluster) []occurrence {
	for _, o := range objectsByHost(v) {
		s, names := occurrence{subject: "kubernetes"}, []string(nil)
		for _, n := range o.Nodes.Value {
			if v.Facts.Config.IsControlPlane(hostOfNode(v, n.Name)) {
				continue
			}
			if n.Ready {
				return nil
			}
			names, s.evidence = append(names, n.Name), append(s.evidence, nodeEvidence(n, o.URL))
		}
		if s.args = []any{view.FirstFew(names)}; len(names) > 0 {
			return []occurrence{s}
		}
	}
	return nil
}

// isExplained reports whether an occurrence of one of linkRules adds nothing to a critical finding about
// its host. A later link explains no earlier one, and a symptom does not explain the kubelet's refusal.
func isExplained(v view.Cluster, found []Finding, code Code, s occurrence) bool {
	if code != LinkBroken && code != WorkersDown {
		return false
	}
	l := brokenLink(v, s.subject)
	return slices.ContainsFunc(found, func(f Finding) bool {
		saysLess := code == LinkBroken && (l.Name.Before(f.Link) || IsSymptom(f.Code) && (l.Refused || l.InAPI))
		return f.Severity == Critical && f.Confidence != Possible && sharesHost(v, f.Subject, s.subject) && !saysLess
	})
}

func brokenLink(v view.Cluster, host string) (l chain.Link) {
	if i := slices.IndexFunc(v.Chain, func(n chain.Node) bool { return n.Host == host }); i >= 0 {
		l, _ = v.Chain[i].Broken()
	}
	return l
}

// sharesHost reports whether two subjects are on one host, or either is the whole cluster.
func sharesHost(v view.Cluster, a, b string) bool {
	a, b = HostOf(v, a), HostOf(v, b)
	return a == "" || b == "" || a == b
}

// withBrokenLinksAsCauses makes each LinkBroken finding the cause of the symptoms at and behind its link,
// and moves it before them.
func withBrokenLinksAsCauses(v view.Cluster, all []Finding) []Finding {
	for at, cause := range slices.Clone(all) {
		if cause.Code != LinkBroken {
			continue
		}
		first := at
		for i, f := range all[:at] {
			if IsSymptom(f.Code) && f.Code != LinkBroken && !f.Link.Before(cause.Link) && sharesHost(v, f.Subject, cause.Subject) {
				all[i].CausedBy, first = slices.Compact(append(f.CausedBy, LinkBroken)), min(first, i)
			}
		}
		all = slices.Insert(slices.Delete(all, at, at+1), first, cause)
	}
	return all
}

// Unchecked explains why it is unknown whether clients, controllers and pods can work. It returns nothing if
// that is known.
func Unchecked(v view.Cluster) (hosts []string, why []i18n.Text) {
	nodes := v.Chain
	for _, n := range nodes {
		i := slices.IndexFunc(n.Links, func(l chain.Link) bool {
			return l.State == chain.Unknown && !l.Why.IsZero() && (l.Unforwarded || l.Untried || !chain.AnyWorks(nodes, l.Name))
		})
		switch _, broken := n.Broken(); {
		case i < 0 || broken:
		case n.Links[i].Name.IsForPods():
			hosts, why = append(hosts, n.Host), append(why, i18n.Textf("whether pods can work on %s: %s", n.Host, n.Links[i].Why))
		default:
			hosts, why = append(hosts, n.Host), append(why, i18n.Textf("whether clients and controllers can use the API from %s: %s", n.Host, n.Links[i].Why))
		}
	}
	return hosts, why
}
