package diagnose

import (
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// apiView is one way to an API server, from one host.
type apiView struct {
	host string
	api  cluster.APIServer
}

// apis are the ways that were tried: direct ones, or those through something
// else.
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

// apiReady tells whether a host's own API server says that it is ready.
func (v view) apiReady(host string) bool {
	for _, a := range v.apis(true) {
		if a.host == host && ready(a.api) {
			return true
		}
	}
	return false
}

// apiAnswers tells whether a host's own API server answers HTTP, ready or not.
func (v view) apiAnswers(host string) bool {
	return slices.ContainsFunc(v.apis(true), func(a apiView) bool { return a.host == host && a.api.Layer == cluster.LayerHTTP })
}

// apiLacksEtcd tells whether a host's own API server fails the checks of etcd,
// and no other.
func (v view) apiLacksEtcd(host string) bool {
	return slices.ContainsFunc(v.apis(true), func(a apiView) bool {
		failed := a.api.Ready.Value.Failed
		return a.host == host && a.api.Ready.OK && len(failed) > 0 &&
			!slices.ContainsFunc(failed, func(check string) bool { return !ofEtcd(check) })
	})
}

// apiHasEtcd tells whether a host's own API server passes the checks of etcd, whatever
// else it fails.
func (v view) apiHasEtcd(host string) bool {
	return slices.ContainsFunc(v.apis(true), func(a apiView) bool {
		r := a.api.Ready
		return a.host == host && (ready(a.api) || r.OK && r.Value.Passed > 0 &&
			!slices.ContainsFunc(r.Value.Failed, func(check string) bool { return strings.HasPrefix(check, "etcd") }))
	})
}

// serving counts the API servers that are ready, asked directly.
func (v view) serving() int {
	n := 0
	for _, a := range v.apis(true) {
		if ready(a.api) {
			n++
		}
	}
	return n
}

// here is what the coordinator's machine is called in a finding.
const here = "salvor"

// outside are the ways that the coordinator itself tried.
func (v view) outside(direct bool) []apiView {
	var out []apiView
	for _, a := range v.facts.Outside {
		if a.Direct == direct && a.Layer != "" {
			out = append(out, apiView{here, a})
		}
	}
	return out
}

// seesOutside tells whether the coordinator reaches an API server that is
// ready: only then does a load balancer that it cannot reach say something of
// the load balancer.
func (v view) seesOutside() bool {
	for _, a := range v.outside(true) {
		if ready(a.api) {
			return true
		}
	}
	return false
}

// balancers are the ways over a load balancer, from the machines and from the
// coordinator, without addresses that are those of one API server.
func (v view) balancers() []apiView {
	direct := map[string]bool{}
	for _, a := range append(v.apis(true), v.outside(true)...) {
		direct[a.api.URL] = true
	}
	var out []apiView
	for _, a := range append(v.apis(false), v.outside(false)...) {
		if !direct[a.api.URL] {
			out = append(out, a)
		}
	}
	return out
}

// reachedInside tells whether a machine reaches an address, and whether any
// tried.
func (v view) reachedInside(u string) bool {
	for _, a := range v.apis(false) {
		if a.api.URL == u && a.api.Layer == cluster.LayerHTTP && !v.strange(a.api) {
			return true
		}
	}
	return false
}

// cutOff tells that a machine's member is alone while others have a quorum: what
// else that machine does not reach says nothing of the others.
func (v view) cutOff(host string) bool {
	for _, m := range v.with(StateNoQuorum) {
		if v.alive && m.cfg.Host == host {
			return true
		}
	}
	return false
}

// foreignIssuer tells that a certificate is shown that was issued by nobody who
// issued those of the API servers: by name, and, where those of the API servers
// are of the machines' own authority, by its key (all kubeadm's authorities have
// the same name).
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

// strange tells that somebody answers who is no API server: neither the
// certificate nor the answer, which names no checks, is one's.
func (v view) strange(a cluster.APIServer) bool {
	checks := len(a.Ready.Value.Failed) + a.Ready.Value.Passed
	return a.Layer == cluster.LayerHTTP && !ready(a) && checks == 0 && v.foreignIssuer(a)
}
