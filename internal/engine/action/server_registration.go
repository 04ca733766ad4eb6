package action

import "github.com/salvor-project/salvor/internal/base/i18n"

// KindResetRegistration is the Kind of ResetRegistration.
const KindResetRegistration Kind = "reset-registration"

// ResetRegistration lets the server of an embedded member join under its old node name. It deletes the
// stored hash of the node's password, which the server stores again, and any request to remove its
// member. It uses the API server on the step's host.
type ResetRegistration struct {
	Node string `json:"node"`
}

// Kind implements Action.
func (ResetRegistration) Kind() Kind { return KindResetRegistration }

// Risk implements Action.
func (ResetRegistration) Risk() Risk { return RiskHigh }

// Traits implements Action.
func (ResetRegistration) Traits() Traits {
	return Traits{ChangesCluster: true, Optional: AlwaysOptional}
}

// Text implements Action.
func (a ResetRegistration) Text() i18n.Text {
	return i18n.New("action.reset-registration", "Reset the node password of %s", a.Node)
}
