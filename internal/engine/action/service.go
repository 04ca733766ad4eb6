package action

import (
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// ServiceWanted describes what a control plane should provide to its clients.
type ServiceWanted struct {
	Nodes      []string `json:"nodes"`
	APIServers []string `json:"apiServers"`
	// Balancer is the load balancer's URL, or empty if there is none.
	Balancer string `json:"balancer,omitempty"`
	// Before is when the recovery began. What was already broken then is not blamed on it.
	Before time.Time `json:"before"`
	// Rebuilt is set if etcd was replaced, so that every API server must have started since Before.
	Rebuilt bool `json:"rebuilt,omitempty"`
}

// Service is what the control plane provides to its clients, as seen from one of its hosts.
type Service struct {
	Nodes     cluster.Known[NodeReadiness]  `json:"nodes"`
	Endpoints cluster.Known[EndpointStatus] `json:"endpoints"`
	Balancer  cluster.Known[BalancerStatus] `json:"balancer"`
	// DeletedServers lists the nodes that are being deleted, and whose embedded members will then be removed.
	DeletedServers []string `json:"deletedServers,omitempty"`
	// NotRestarted lists the other API servers among the endpoints that are not known to have started since a rebuild began.
	NotRestarted []string `json:"notRestarted,omitempty"`
}
