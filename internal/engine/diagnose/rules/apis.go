package rules

import (
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose/chain"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// ownAPIServer returns a host's probe of its own API server.
func ownAPIServer(v view.Cluster, host string) cluster.APIServer {
	if hosts := onlyHost(v, host).Facts.Hosts; len(hosts) > 0 {
		return chain.OwnAPIServer(hosts[0])
	}
	return cluster.APIServer{}
}

// apiReady reports whether a host's own API server is ready.
func apiReady(v view.Cluster, host string) bool { return view.Ready(ownAPIServer(v, host)) }

// apiResponds reports whether a host's own API server responds to HTTP, ready or not.
func apiResponds(v view.Cluster, host string) bool {
	return chain.APIResponse(ownAPIServer(v, host)) >= chain.Unready
}

// apiFailsOnlyEtcd reports whether a host's own API server fails its etcd checks and no others.
func apiFailsOnlyEtcd(v view.Cluster, host string) bool {
	r := ownAPIServer(v, host).Ready
	return r.OK && len(r.Value.Failed) > 0 && !slices.ContainsFunc(r.Value.Failed, func(check string) bool { return !isEtcdCheck(check) })
}

// apiHasEtcd reports whether a host's own API server passes its etcd checks, even if others fail.
func apiHasEtcd(v view.Cluster, host string) bool {
	r := ownAPIServer(v, host).Ready
	failsEtcd := slices.ContainsFunc(r.Value.Failed, func(check string) bool { return strings.HasPrefix(check, "etcd") })
	return apiReady(v, host) || r.OK && r.Value.Passed > 0 && !failsEtcd
}

// readyAPIServers returns the number of API servers that are ready when probed directly.
func readyAPIServers(v view.Cluster) int {
	n := 0
	for _, a := range v.APIProbes(view.Direct) {
		if view.Ready(a.API) {
			n++
		}
	}
	return n
}

// coordinatorName stands for the coordinator's host in a finding.
const coordinatorName = "salvor"

// coordinatorProbes is like view.Cluster.APIProbes for the probes that the coordinator made itself.
func coordinatorProbes(v view.Cluster, direct bool) []view.APIProbe {
	var out []view.APIProbe
	for _, a := range v.Facts.Outside {
		if a.Direct == direct && a.Layer != "" {
			out = append(out, view.APIProbe{Host: coordinatorName, API: a})
		}
	}
	return out
}

// coordinatorReachesAPI reports whether the coordinator reaches a ready API server directly. Only
// then does its failure to reach a load balancer say anything about the load balancer.
func coordinatorReachesAPI(v view.Cluster) bool {
	return slices.ContainsFunc(coordinatorProbes(v, view.Direct), func(a view.APIProbe) bool { return view.Ready(a.API) })
}

// balancerProbes returns the probes through a load balancer, from the hosts and from the coordinator.
// It leaves out URLs that belong to a single API server.
func balancerProbes(v view.Cluster) []view.APIProbe {
	direct := map[string]bool{}
	for _, a := range append(v.APIProbes(view.Direct), coordinatorProbes(v, view.Direct)...) {
		direct[a.API.URL] = true
	}
	var out []view.APIProbe
	for _, a := range append(v.APIProbes(view.ViaBalancer), coordinatorProbes(v, view.ViaBalancer)...) {
		if !direct[a.API.URL] {
			out = append(out, a)
		}
	}
	return out
}

// reachedFromHosts reports whether any host reaches an API server through the URL u.
func reachedFromHosts(v view.Cluster, u string) bool {
	return slices.ContainsFunc(v.APIProbes(view.ViaBalancer), func(a view.APIProbe) bool {
		return a.API.URL == u && a.API.Layer == cluster.LayerHTTP && !notAnAPIServer(v, a.API)
	})
}

// isCutOff reports whether a host's member is cut off while the others have a quorum. That host's
// failure to reach other hosts then says nothing about them.
func isCutOff(v view.Cluster, host string) bool {
	return slices.ContainsFunc(v.InState(cluster.StateNoQuorum), func(m view.Member) bool { return v.QuorumServing && m.Config.Host == host })
}

// hasForeignIssuer reports whether a's certificate has a different issuer than those of all API
// servers. It compares issuer names. If the API servers use the hosts' own CA it also compares keys,
// because all kubeadm CAs have the same name.
func hasForeignIssuer(v view.Cluster, a cluster.APIServer) bool {
	issuers, useHostCA := map[string]bool{}, true
	for _, x := range v.APIProbes(view.Direct) {
		if c := x.API.Certificate; c.OK {
			issuers[c.Value.Issuer] = true
			useHostCA = useHostCA && !c.Value.Stranger
		}
	}
	c := a.Certificate
	return len(issuers) > 0 && c.OK && (!issuers[c.Value.Issuer] || useHostCA && c.Value.Stranger)
}

// notAnAPIServer reports whether something other than an API server responded: the certificate has
// a foreign issuer, and the response lists no health checks.
func notAnAPIServer(v view.Cluster, a cluster.APIServer) bool {
	checks := len(a.Ready.Value.Failed) + a.Ready.Value.Passed
	return a.Layer == cluster.LayerHTTP && !view.Ready(a) && checks == 0 && hasForeignIssuer(v, a)
}

// kubeHost is the Kubernetes installation on one host. It points into the facts, which are large.
type kubeHost struct {
	host  string
	now   time.Time
	node  *cluster.NodeFacts
	facts *cluster.KubernetesFacts
}

// kubeHosts returns the reachable hosts that have Kubernetes installed.
func kubeHosts(v view.Cluster) []kubeHost {
	var out []kubeHost
	for i := range v.Facts.Hosts {
		h := &v.Facts.Hosts[i]
		if k := &h.Node.Kubernetes; h.Reached.OK && k.OK && k.Value.Present && !v.HasStrayServer(h.Name) {
			out = append(out, kubeHost{h.Name, clockOf(v, *h), &h.Node, &k.Value})
		}
	}
	return out
}

func kubeHostNamed(v view.Cluster, host string) (kubeHost, bool) {
	if found := kubeHosts(onlyHost(v, host)); len(found) > 0 {
		return found[0], true
	}
	return kubeHost{node: &cluster.NodeFacts{}, facts: &cluster.KubernetesFacts{}}, false
}

// onlyHost returns the view without the facts of the other hosts, so that a query that is made for
// each host does not read all of them.
func onlyHost(v view.Cluster, host string) view.Cluster {
	all := v.Facts.Hosts
	v.Facts.Hosts = nil
	for i := range all {
		if all[i].Name == host {
			v.Facts.Hosts = all[i : i+1]
			break
		}
	}
	return v
}

// urlHost returns the host name in a URL, or "" if there is none.
func urlHost(raw string) string {
	u, err := url.Parse(raw)
	if err != nil {
		return ""
	}
	return u.Hostname()
}
