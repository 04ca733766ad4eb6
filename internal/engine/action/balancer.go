package action

import (
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// BalancerStatus is the result of AwaitBalancer.
type BalancerStatus struct {
	// Seen is the number of API servers that were reached through the load balancer.
	Seen int `json:"seen"`
	Of   int `json:"of"`
	// EndsTLS is true if the load balancer terminates TLS, so the API server behind it cannot be
	// identified.
	EndsTLS bool   `json:"endsTLS,omitempty"`
	Note    string `json:"note,omitempty"`
	// SharedCertificate is true if the API servers cannot be told apart, because they have one certificate.
	SharedCertificate bool `json:"sharedCertificate,omitempty"`
	// Floating is true if the address is a virtual IP that leads only to the API server of the host that holds it.
	Floating bool `json:"floating,omitempty"`
}

// KindAwaitBalancer is the Kind of AwaitBalancer.
const KindAwaitBalancer Kind = "await-balancer"

// AwaitBalancer waits, on the step's host, until the load balancer responds and has routed to each
// of the API servers, which are identified by their certificates. A load balancer that terminates
// TLS only has to respond.
type AwaitBalancer struct {
	URL        string   `json:"url"`
	APIServers []string `json:"apiServers"`
}

// Kind implements Action.
func (AwaitBalancer) Kind() Kind { return KindAwaitBalancer }

// Risk implements Action.
func (AwaitBalancer) Risk() Risk { return RiskNone }

// Traits implements Action.
func (AwaitBalancer) Traits() Traits {
	return Traits{Queries: cluster.RoleAPIServer, Optional: AlwaysOptional}
}

// Text implements Action.
func (a AwaitBalancer) Text() i18n.Text {
	return i18n.New("action.await-balancer",
		"Wait until the load balancer %s reaches {2:|all }%d API {server|servers}", a.URL, len(a.APIServers))
}

func (a AwaitBalancer) adapt(host string, l Remaining) (Action, string) {
	a.APIServers = l.apiURLs()
	return a, l.apiHost(host)
}
