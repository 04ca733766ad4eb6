package action

import (
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// KindReleaseLeases is the Kind of ReleaseLeases.
const KindReleaseLeases Kind = "release-leases"

// ReleaseLeases ends the leadership of the controller manager and the scheduler that a rebuild has stopped,
// through the API server on the step's host. Their successors would otherwise wait for the leases to expire.
type ReleaseLeases struct {
	// Hostnames are those of the hosts on which both components are disabled. Leases of other holders are not touched.
	Hostnames []string `json:"hostnames"`
}

// Kind implements Action.
func (ReleaseLeases) Kind() Kind { return KindReleaseLeases }

// Risk implements Action.
func (ReleaseLeases) Risk() Risk { return RiskLow }

// Traits implements Action.
func (ReleaseLeases) Traits() Traits {
	return Traits{Queries: cluster.RoleAPIServer, Optional: AlwaysOptional}
}

// Text implements Action.
func (ReleaseLeases) Text() i18n.Text {
	return i18n.New("action.release-leases", "Release the leader leases of the stopped controller managers and schedulers")
}

// adapt releases nothing, because a holder may still run once a host or a step is missing.
func (ReleaseLeases) adapt(host string, l Remaining) (Action, string) {
	return ReleaseLeases{}, l.apiHost(host)
}
