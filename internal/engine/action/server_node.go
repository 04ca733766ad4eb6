package action

import "github.com/salvor-project/salvor/internal/base/i18n"

// KindKeepNode is the Kind of KeepNode.
const KindKeepNode Kind = "keep-node"

// KeepNode replaces a Node that is being deleted with a copy, so that its finalizers do not remove the
// node's embedded member. The API cannot cancel a deletion. It uses the API server on the step's host.
type KeepNode struct {
	Node string `json:"node"`
}

// Kind implements Action.
func (KeepNode) Kind() Kind { return KindKeepNode }

// Risk implements Action.
func (KeepNode) Risk() Risk { return RiskHigh }

// Traits implements Action.
func (KeepNode) Traits() Traits { return Traits{ChangesCluster: true, Optional: AlwaysOptional} }

// Text implements Action.
func (a KeepNode) Text() i18n.Text {
	return i18n.New("action.keep-node",
		"Replace the deleted Node %s with a copy, so that its member stays", a.Node)
}
