package action

import (
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
)

// KindRebindClaims is the Kind of RebindClaims.
const KindRebindClaims Kind = "rebind-claims"

// RebindClaims recreates PVCs on other volumes, and restarts their pods. All volumes are retained.
type RebindClaims struct {
	Claims []worklist.Rebinding `json:"claims"`
	// Manager is the field manager name to write with.
	Manager string `json:"manager"`
}

// Kind implements Action.
func (RebindClaims) Kind() Kind { return KindRebindClaims }

// Risk implements Action.
func (RebindClaims) Risk() Risk { return RiskLow }

// Traits implements Action.
func (RebindClaims) Traits() Traits {
	return Traits{ChangesCluster: true, Persists: true, NonAtomic: true}
}

// Text implements Action.
func (a RebindClaims) Text() i18n.Text {
	return i18n.New("action.rebind-claims",
		"Rebind PVCs (%d) and restart their pods; all volumes are retained", len(a.Claims))
}

func (a RebindClaims) undo() []Action {
	back := RebindClaims{Manager: a.Manager}
	for _, r := range a.Claims {
		if _, wasBound := worklist.VolumeOf(r.Claim, r.From); wasBound {
			back.Claims = append(back.Claims, worklist.Rebinding{Claim: r.Claim, From: r.To, To: r.From})
		}
	}
	if len(back.Claims) == 0 {
		return nil
	}
	return []Action{back}
}
