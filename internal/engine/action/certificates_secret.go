package action

import (
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// KindRenewServingSecret is the Kind of RenewServingSecret.
const KindRenewServingSecret Kind = "renew-serving-secret"

// RenewServingSecret replaces an invalid or outdated certificate in the Secret from which all servers with
// embedded members serve the API. Deleting the Secret would not do, because a running server writes it back.
type RenewServingSecret struct {
	// Due is the SHA-256 of a certificate that is replaced even if it is valid.
	Due string `json:"due,omitempty"`
	// Moves are the changed addresses, which are added if the Secret is marked as static.
	Moves cluster.Moves `json:"moves,omitempty"`
	// Aside is the directory in which the old Secret is kept.
	Aside string `json:"aside"`
}

// Kind implements Action.
func (RenewServingSecret) Kind() Kind { return KindRenewServingSecret }

// Risk implements Action.
func (RenewServingSecret) Risk() Risk { return RiskLow }

// Traits implements Action.
func (RenewServingSecret) Traits() Traits {
	return Traits{Completes: KindStartMember, Optional: AlwaysOptional}
}

// Text implements Action.
func (a RenewServingSecret) Text() i18n.Text {
	if len(a.Moves) > 0 {
		return i18n.Textf("Renew the API's certificate if it is invalid, or if its Secret is static and lacks a new address (%s); a replaced Secret is kept in %s", a.Moves, a.Aside)
	}
	return i18n.New("action.renew-serving-secret",
		"Renew the API's certificate in its Secret, unless the server has done so; the old Secret is kept in %s", a.Aside)
}
