package rules

import (
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// Finding codes for the load balancer in front of the API servers.
const (
	BalancerDown      Code = "load-balancer-down"
	BalancerNotFromUs Code = "load-balancer-not-reached-from-here"
	BalancerUnready   Code = "load-balancer-sends-to-unready"
	BalancerOther     Code = "load-balancer-other-certificate"
)

// balancerRules detects problems with the load balancer in front of the API servers.
func balancerRules() []rule {
	return []rule{
		{
			code: BalancerDown, severity: Critical, needs: []Need{NeedAPIServers, NeedOutside},
			causes: []Code{AddressOnTwoHosts, PortUnreachable},
			find:   findBalancerDown, params: []string{"from", "layer", "why", "ready"},
			title:      "Load balancer does not reach any API server",
			finding:    "No API server is reachable through {subject} (from {from}; {layer}: {why}), but {ready} {is|are} ready when queried directly. Only the network path to them is broken.",
			repair:     "Repair the load balancer or the virtual IP. Meanwhile use an API server directly.",
			wrong:      "Touching etcd or the API servers.",
			references: []string{"kubernetes/kubeadm#2614", "lablabs/ansible-role-rke2#60"},
		},
		{
			code: BalancerNotFromUs, severity: Info, needs: []Need{NeedAPIServers, NeedOutside},
			causes: []Code{BalancerDown},
			find:   findBalancerNotFromUs, params: []string{"layer", "why"},
			transient: true,
			title:     "Load balancer cannot be reached from this host",
			finding:   "{subject}: from the host that Salvor runs on, the connection fails after the {layer} layer: {why}. The control plane nodes can reach it.",
			repair:    "Check name resolution, routes and firewalls between this host and the address. The cluster itself is not affected.",
			wrong:     "Repairing the load balancer.",
		},
		{
			code: BalancerUnready, severity: Warning, needs: []Need{NeedAPIServers, NeedOutside},
			causes: []Code{BalancerDown, APIOverloaded},
			find:   findBalancerUnready, params: []string{"from", "ready"},
			transient:  true,
			title:      "Load balancer uses API servers that are not ready",
			finding:    "{subject} forwarded a request from {from} to an API server that is not ready, although {ready} {other is|others are}.",
			repair:     "Configure it to check /readyz over HTTPS on each API server, not only the TCP port.",
			wrong:      "Shortening its check intervals until it flaps.",
			references: []string{"openshift/machine-config-operator#3339"},
		},
		{
			code: BalancerOther, severity: Warning, needs: []Need{NeedAPIServers, NeedOutside, NeedIdentity},
			causes: []Code{CADiffers},
			find:   findBalancerOfOtherCluster, params: []string{"certificate", "issuer"},
			title:   "Load balancer leads to another control plane",
			finding: "{subject} presents a certificate from another CA: {certificate}, issued by {issuer}.",
			repair:  "Check its backends, and whether another host has this address.",
			wrong:   "Making clients trust the other CA.",
		},
	}
}

// findBalancerDown finds load balancer URLs that lead to no API server, although one is ready when
// queried directly. A URL that only the coordinator cannot reach is not down.
func findBalancerDown(v view.Cluster) []occurrence {
	var out []occurrence
	at := map[string]int{} // index into out, by URL
	for _, a := range balancerProbes(v) {
		readyCount := readyAPIServers(v)
		if a.Host == coordinatorName { // its probe counts only if no host gets through
			readyCount = 0
			if coordinatorReachesAPI(v) && !reachedFromHosts(v, a.API.URL) {
				readyCount = len(coordinatorProbes(v, view.Direct))
			}
		}
		why := a.API.Explain()
		if notAnAPIServer(v, a.API) {
			why = i18n.Textf("not an API server of this control plane: it presents certificate %s issued by %s, and has no /readyz", a.API.Certificate.Value.Subject, a.API.Certificate.Value.Issuer)
		} else if a.API.Layer == cluster.LayerHTTP {
			continue
		}
		// A server that has become another cluster has a client certificate that the others reject.
		hostAtFault := (isCutOff(v, a.Host) || v.HasStrayServer(a.Host)) && reachedFromHosts(v, a.API.URL)
		if readyCount == 0 || hostAtFault {
			continue
		}
		line := i18n.Textf("from %s: %s (%s): failed after the %s layer: %s", a.Host, a.API.URL, a.API.NamedIn, a.API.Layer, why)
		if i, seen := at[a.API.URL]; seen {
			out[i].evidence = append(out[i].evidence, line)
			continue
		}
		at[a.API.URL] = len(out)
		out = append(out, occurrenceOf(a.API.URL, []any{a.Host, a.API.Layer, why, readyCount},
			i18n.Textf("API servers that are ready when queried directly: %d", readyCount), line))
	}
	return out
}

// findBalancerNotFromUs finds load balancer URLs that the hosts can reach but the coordinator cannot,
// although it reaches the API servers directly. The cause is a firewall, DNS or routing.
func findBalancerNotFromUs(v view.Cluster) []occurrence {
	var out []occurrence
	seen := map[string]bool{}
	for _, a := range coordinatorProbes(v, view.ViaBalancer) {
		if a.API.Layer == cluster.LayerHTTP || seen[a.API.URL] || !coordinatorReachesAPI(v) || !reachedFromHosts(v, a.API.URL) {
			continue
		}
		seen[a.API.URL] = true
		out = append(out, occurrenceOf(a.API.URL, []any{a.API.Layer, a.API.Explain()},
			i18n.Textf("from the coordinator: %s: failed after the %s layer: %s; the hosts can reach it, and the coordinator can reach the API servers directly", a.API.URL, a.API.Layer, a.API.Explain())))
	}
	return out
}

// findBalancerUnready finds load balancers that forward to an API server that is not ready, although
// another one is.
func findBalancerUnready(v view.Cluster) []occurrence {
	var out []occurrence
	for _, a := range balancerProbes(v) {
		if a.API.Ready.OK && !a.API.Ready.Value.OK && readyAPIServers(v) > 0 && !notAnAPIServer(v, a.API) && mayBeUnreadyServer(v, a.API) {
			out = append(out, occurrenceOf(a.API.URL, []any{a.Host, readyAPIServers(v)},
				i18n.Textf("from %s: %s/readyz returned %d (%s); ready API servers: %d", a.Host, a.API.URL, a.API.Ready.Value.Status,
					strings.Join(a.API.Ready.Value.Failed, ", "), readyAPIServers(v))))
		}
	}
	return mergeBySubject(out)
}

// mayBeUnreadyServer reports whether a failed /readyz behind a load balancer can come from a
// server that should be out of rotation: one that is not ready when asked directly, was not
// asked, or is not in the configuration. Otherwise a ready server failed a single request,
// as happens on a busy cluster, and the load balancer is not at fault.
func mayBeUnreadyServer(v view.Cluster, answer cluster.APIServer) bool {
	direct := v.APIProbes(view.Direct)
	unready := func(d view.APIProbe) bool { return d.API.Layer != cluster.LayerNone && !view.Ready(d.API) }
	if len(direct) < len(v.Facts.Config.APIServers()) || slices.ContainsFunc(direct, unready) {
		return true
	}
	return !slices.ContainsFunc(append(direct, coordinatorProbes(v, view.Direct)...), func(d view.APIProbe) bool {
		return d.API.Certificate.Value.SHA256 == answer.Certificate.Value.SHA256
	})
}

// findBalancerOfOtherCluster finds load balancer URLs that present a certificate from another CA, which means
// that another cluster responds there.
func findBalancerOfOtherCluster(v view.Cluster) []occurrence {
	var out []occurrence
	for _, a := range append(v.APIProbes(view.ViaBalancer), coordinatorProbes(v, view.ViaBalancer)...) {
		if c := a.API.Certificate; hasForeignIssuer(v, a.API) {
			out = append(out, occurrenceOf(a.API.URL, []any{c.Value.Subject, c.Value.Issuer},
				i18n.Textf("from %s: %s presents certificate %s issued by %s", a.Host, a.API.URL, c.Value.Subject, c.Value.Issuer)))
		}
	}
	return mergeBySubject(out)
}
