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
)

// linkRules detects what keeps users from working if no other rule has explained it.
func linkRules() []rule {
	return []rule{
		{
			code: LinkBroken, severity: Critical, needs: []Need{NeedSetup},
			find: findBrokenLinks, params: []string{"why"},
			transient: true, fallback: true,
			title:    "Part of the control plane does not work",
			finding:  "{subject}: {why}.",
			repair:   "`salvor cluster changes` lists what has changed since the node last worked. `salvor recover` repairs it if the cause is clear.",
			wrong:    "Restoring etcd, or reinstalling the node.",
			messages: []string{"User \"kubernetes-admin\" cannot list resource", "Startup probe failed: HTTP probe failed with statuscode: 401"},
		},
		{
			code: WorkersDown, severity: Critical, needs: []Need{NeedObjects},
			find: findWorkersDown, params: []string{"names"},
			transient: true, fallback: true,
			title:   "No worker node is Ready",
			finding: "All worker nodes are NotReady ({names}), so their workloads cannot run.",
			repair:  "Add them to salvor.yaml or pass them with --host, so that `salvor diagnose` can name the cause.",
			wrong:   "Deleting the Node objects.",
		},
	}
}

// findBrokenLinks leaves hosts and etcd to their own rules.
func findBrokenLinks(v view.Cluster) (out []occurrence) {
	for _, n := range chain.Of(v.Facts) {
		l, broken := n.Broken()
		if broken && l.Name != cluster.LinkHost && l.Name != cluster.LinkEtcd && v.Facts.Config.IsControlPlane(n.Host) {
			out = append(out, occurrenceOf(n.Host, []any{l.Why}, l.Why))
		}
	}
	return out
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

// isExplained reports whether a critical finding already covers the host of a subject.
func isExplained(v view.Cluster, found []Finding, subject string) bool {
	host := HostOf(v, subject)
	return slices.ContainsFunc(found, func(f Finding) bool {
		other := HostOf(v, f.Subject)
		return f.Severity == Critical && f.Confidence != Possible && (other == "" || host == "" || other == host)
	})
}

// Unchecked explains why it is unknown whether clients and controllers can work. It returns nothing if
// that is known.
func Unchecked(f cluster.Facts) (hosts []string, why []i18n.Text) {
	nodes := chain.Of(f)
	for _, n := range nodes {
		i := slices.IndexFunc(n.Links, func(l chain.Link) bool {
			return l.State == chain.Unknown && !l.Why.IsZero() && !chain.AnyWorks(nodes, l.Name)
		})
		if _, broken := n.Broken(); i >= 0 && !broken {
			hosts, why = append(hosts, n.Host), append(why, i18n.Textf("whether clients and controllers can use the API from %s: %s", n.Host, n.Links[i].Why))
		}
	}
	return hosts, why
}
