package chain

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// The functions in this file judge the response of an etcd member or an API server. The links, the members' states
// and the rules all use them.

// Response says how far a server is from serving clients. A higher value includes the lower ones from Unready up.
type Response int

// The responses of a server.
const (
	// Unprobed means that Salvor did not ask.
	Unprobed Response = iota
	// Silent means that the server did not respond.
	Silent
	// Unready means that it responds, and cannot serve.
	Unready
	// Unproven means that it responds, and nothing shows that it cannot serve.
	Unproven
	// Serving means that a member has served a linearizable read, or that an API server is ready.
	Serving
)

// MemberResponse judges a member. If hasQuorum says that another member is Serving, following a leader will do.
func MemberResponse(live cluster.Known[cluster.LiveMember], hasQuorum bool) Response {
	switch m, responds := live.Get(); {
	case !responds:
		return Silent
	case isTrue(m.Linearizable):
		return Serving
	case m.Learner, hasQuorum && m.Leader != 0:
		return Unproven
	}
	return Unready
}

// APIResponse judges an API server by a probe.
func APIResponse(a cluster.APIServer) Response {
	switch ready, known := a.Ready.Get(); {
	case known && ready.OK:
		return Serving
	case a.Layer == "":
		return Unprobed
	case a.Layer != cluster.LayerHTTP:
		return Silent
	case known:
		return Unready
	}
	return Unproven
}

// OwnAPIServer returns a host's probe of its own API server, which is empty if it has made none.
func OwnAPIServer(h cluster.HostFacts) cluster.APIServer {
	if i := slices.IndexFunc(h.Node.APIServers, func(a cluster.APIServer) bool { return a.Direct && a.Layer != "" }); i >= 0 && h.Reached.OK {
		return h.Node.APIServers[i]
	}
	return cluster.APIServer{}
}
