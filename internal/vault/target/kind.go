package target

import (
	"net/url"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// Kind is a kind of storage server. It completes cluster.Storage with the operations that may need I/O.
type Kind struct {
	// Media is the default storage medium.
	Media string
	// Options lists the valid options of the URL.
	Options []string
	// Parse sets the kind's settings in t. The URL has no password.
	Parse func(u *url.URL, t *cluster.VaultTarget) error
	// Open returns the target without contacting the server. Paths in the settings may begin with ~/.
	Open func(t cluster.VaultTarget, props Properties) (Target, error)
	// CheckForAgents refuses credential files that are not enough for the agents, or must not be
	// copied to the hosts. It is optional.
	CheckForAgents func(t cluster.VaultTarget, hosts []cluster.Host) error
}
