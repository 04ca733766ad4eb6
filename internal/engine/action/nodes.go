package action

import (
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// KindAwaitNodes is the Kind of AwaitNodes.
const KindAwaitNodes Kind = "await-nodes"

// AwaitNodes waits, through the API server on the step's host, until the nodes are Ready and have
// renewed their leases. It also waits until the endpoints of the "kubernetes" Service include the API
// servers and no dead address. Nodes that were down long before are waited for only briefly.
type AwaitNodes struct {
	Nodes      []string `json:"nodes"`
	APIServers int      `json:"apiServers"`
	// URLs are the URLs of the API servers. Without them, the endpoints are only counted.
	URLs []string `json:"urls,omitempty"`
	// All waits for every node, including those that were down before.
	All bool `json:"all,omitempty"`
	// RestartedEarly are the nodes whose kubelets were restarted before the API server. Any lease
	// that they have renewed since its start shows that they work, so the next one is not awaited.
	RestartedEarly []string `json:"restartedEarly,omitempty"`
	// KubeletStarts is never stored in a plan. The run fills it with the start of each kubelet that it has restarted,
	// by node name. A lease that was renewed since then shows that the new kubelet works.
	KubeletStarts map[string]time.Time `json:"kubeletStarts,omitempty"`
}

// Kind implements Action.
func (AwaitNodes) Kind() Kind { return KindAwaitNodes }

// Risk implements Action.
func (AwaitNodes) Risk() Risk { return RiskNone }

// Traits implements Action.
func (AwaitNodes) Traits() Traits {
	return Traits{Queries: cluster.RoleAPIServer, Optional: AlwaysOptional}
}

// Text implements Action.
func (a AwaitNodes) Text() i18n.Text {
	return i18n.New("action.await-nodes", "Wait until these nodes are Ready and renew their leases: %s", strings.Join(a.Nodes, ", "))
}

func (a AwaitNodes) adapt(host string, l Remaining) (Action, string) {
	if len(l.APIServers) > 0 { // the list is empty if no step waits for an API server
		a.URLs, host = l.apiURLs(), l.apiHost(host)
		a.APIServers = len(a.URLs)
	}
	a.Nodes = slices.DeleteFunc(slices.Clone(a.Nodes), func(name string) bool { return l.LostNodes[name] })
	return a, host
}

// NodeReadiness groups nodes by their status in the API.
type NodeReadiness struct {
	Ready []string `json:"ready,omitempty"`
	// Before lists the nodes that were already down before the recovery, and Missing those that have
	// gone down since. Each entry includes the reason.
	Before  []string `json:"before,omitempty"`
	Missing []string `json:"missing,omitempty"`
	// BeforeText and MissingText are Before and Missing as translatable messages.
	BeforeText  []i18n.Text `json:"beforeText,omitempty"`
	MissingText []i18n.Text `json:"missingText,omitempty"`
}

// EndpointStatus describes the endpoints of the "kubernetes" Service.
type EndpointStatus struct {
	Addresses []string `json:"addresses,omitempty"`
	// Missing lists the API servers that have no endpoint, and Stale the endpoints that do not
	// respond.
	Missing []string `json:"missing,omitempty"`
	Stale   []string `json:"stale,omitempty"`
	// Others is used only on the host.
	Others []OtherEndpoint `json:"-"`
}

// OtherEndpoint responds, but does not have the address of an expected API server.
type OtherEndpoint struct {
	URL                 string
	HasKnownCertificate bool
}
