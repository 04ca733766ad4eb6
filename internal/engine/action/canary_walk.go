package action

import (
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/repair/canary"
)

// KindWalkCanary is the Kind of WalkCanary.
const KindWalkCanary Kind = "walk-canary"

// WalkCanary tests each network layer from the canary pod on the step's host. If a layer stays broken,
// its pods on this host are restarted once through the container runtime, without deleting any object.
// Pods that have lost their network are restarted too.
type WalkCanary struct {
	Name string `json:"name"`
	// Program is the path at which the Salvor binary is placed for the pod during the test.
	Program string `json:"program"`
	// Turn staggers the restarts of DNS and ingress pods, which serve all nodes.
	Turn int `json:"turn,omitempty"`
	// AwaitsNode is true if the node has just been repaired, and may need a moment to become Ready.
	AwaitsNode bool `json:"awaitsNode,omitempty"`
	// Brief is true if no recovery has preceded the test. It then ends once a restart has not helped.
	Brief bool `json:"brief,omitempty"`
	// LastTurn is the highest Turn among the nodes of a brief test.
	LastTurn int `json:"lastTurn,omitempty"`
}

// CanaryWalked is the result of WalkCanary.
type CanaryWalked struct {
	canary.Way
	Restarted []string `json:"restarted,omitempty"`
	// Untried explains why the canary could not run on this node.
	Untried string `json:"untried,omitempty"`
	// UntriedText is Untried as a translatable message.
	UntriedText i18n.Text `json:"untriedText,omitzero"`
}

// Kind implements Action.
func (WalkCanary) Kind() Kind { return KindWalkCanary }

// Risk implements Action.
func (WalkCanary) Risk() Risk { return RiskLow }

// Traits implements Action.
func (a WalkCanary) Traits() Traits {
	return Traits{Queries: cluster.RoleAPIServer, Optional: AlwaysOptional, Minor: true, Group: a.Name}
}

// Text implements Action.
func (WalkCanary) Text() i18n.Text {
	return i18n.New("action.walk-canary",
		"Test Service, DNS and ingress from the canary pod; on this host, restart stuck components and pods without a network")
}
