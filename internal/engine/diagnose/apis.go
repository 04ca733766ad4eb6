package diagnose

import (
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// apiView is the result of probing one API server URL from one host.
type apiView struct {
	host string
	api  cluster.APIServer
}

// apis returns the hosts' probes of their own API servers if direct is true, and otherwise their
// probes through a load balancer.
func (v view) apis(direct bool) []apiView {
	var out []apiView
	for _, h := range v.facts.Hosts {
		for _, a := range h.Node.APIServers {
			if h.Reached.OK && a.Direct == direct && a.Layer != "" {
				out = append(out, apiView{h.Name, a})
			}
		}
	}
	return out
}

func ready(a cluster.APIServer) bool { return a.Ready.OK && a.Ready.Value.OK }

// apiReady reports whether a host's own API server is ready.
func (v view) apiReady(host string) bool {
	for _, a := range v.apis(true) {
		if a.host == host && ready(a.api) {
			return true
		}
	}
	return false
}

// apiResponds reports whether a host's own API server responds to HTTP, ready or not.
func (v view) apiResponds(host string) bool {
	return slices.ContainsFunc(v.apis(true), func(a apiView) bool { return a.host == host && a.api.Layer == cluster.LayerHTTP })
}

// apiFailsOnlyEtcd reports whether a host's own API server fails its etcd checks and no others.
func (v view) apiFailsOnlyEtcd(host string) bool {
	return slices.ContainsFunc(v.apis(true), func(a apiView) bool {
		failed := a.api.Ready.Value.Failed
		return a.host == host && a.api.Ready.OK && len(failed) > 0 &&
			!slices.ContainsFunc(failed, func(check string) bool { return !isEtcdCheck(check) })
	})
}

// apiHasEtcd reports whether a host's own API server passes its etcd checks, even if others fail.
func (v view) apiHasEtcd(host string) bool {
	return slices.ContainsFunc(v.apis(true), func(a apiView) bool {
		r := a.api.Ready
		return a.host == host && (ready(a.api) || r.OK && r.Value.Passed > 0 &&
			!slices.ContainsFunc(r.Value.Failed, func(check string) bool { return strings.HasPrefix(check, "etcd") }))
	})
}

// readyAPIServers returns the number of API servers that are ready when probed directly.
func (v view) readyAPIServers() int {
	n := 0
	for _, a := range v.apis(true) {
		if ready(a.api) {
			n++
		}
	}
	return n
}

// coordinatorName stands for the coordinator's host in a finding.
const coordinatorName = "salvor"

// coordinatorProbes is like apis for the probes that the coordinator made itself.
func (v view) coordinatorProbes(direct bool) []apiView {
	var out []apiView
	for _, a := range v.facts.Outside {
		if a.Direct == direct && a.Layer != "" {
			out = append(out, apiView{coordinatorName, a})
		}
	}
	return out
}

// coordinatorReachesAPI reports whether the coordinator reaches a ready API server directly. Only
// then does its failure to reach a load balancer say anything about the load balancer.
func (v view) coordinatorReachesAPI() bool {
	for _, a := range v.coordinatorProbes(true) {
		if ready(a.api) {
			return true
		}
	}
	return false
}

// balancers returns the probes through a load balancer, from the hosts and from the coordinator.
// It leaves out URLs that belong to a single API server.
func (v view) balancers() []apiView {
	direct := map[string]bool{}
	for _, a := range append(v.apis(true), v.coordinatorProbes(true)...) {
		direct[a.api.URL] = true
	}
	var out []apiView
	for _, a := range append(v.apis(false), v.coordinatorProbes(false)...) {
		if !direct[a.api.URL] {
			out = append(out, a)
		}
	}
	return out
}

// reachedFromHosts reports whether any host reaches an API server through the URL u.
func (v view) reachedFromHosts(u string) bool {
	for _, a := range v.apis(false) {
		if a.api.URL == u && a.api.Layer == cluster.LayerHTTP && !v.notAnAPIServer(a.api) {
			return true
		}
	}
	return false
}

// isolated reports whether a host's member is cut off while the others have a quorum. That host's
// failure to reach other hosts then says nothing about them.
func (v view) isolated(host string) bool {
	for _, m := range v.inState(StateNoQuorum) {
		if v.quorumServing && m.cfg.Host == host {
			return true
		}
	}
	return false
}

// foreignIssuer reports whether a's certificate has a different issuer than those of all API
// servers. It compares issuer names. If the API servers use the hosts' own CA it also compares keys,
// because all kubeadm CAs have the same name.
func (v view) foreignIssuer(a cluster.APIServer) bool {
	issuers, own := map[string]bool{}, true
	for _, x := range v.apis(true) {
		if c := x.api.Certificate; c.OK {
			issuers[c.Value.Issuer] = true
			own = own && !c.Value.Stranger
		}
	}
	c := a.Certificate
	return len(issuers) > 0 && c.OK && (!issuers[c.Value.Issuer] || own && c.Value.Stranger)
}

// notAnAPIServer reports whether something other than an API server responded: the certificate has
// a foreign issuer, and the response lists no health checks.
func (v view) notAnAPIServer(a cluster.APIServer) bool {
	checks := len(a.Ready.Value.Failed) + a.Ready.Value.Passed
	return a.Layer == cluster.LayerHTTP && !ready(a) && checks == 0 && v.foreignIssuer(a)
}
