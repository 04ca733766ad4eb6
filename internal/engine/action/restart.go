package action

import (
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// KindRestartComponent is the Kind of RestartComponent.
const KindRestartComponent Kind = "restart-component"

// RestartComponent restarts a control plane component on the step's host immediately, without the
// kubelet's crash backoff.
type RestartComponent struct {
	Role cluster.Role `json:"role"`
}

// Kind implements Action.
func (RestartComponent) Kind() Kind { return KindRestartComponent }

// Risk implements Action.
func (RestartComponent) Risk() Risk { return RiskLow }

// Traits implements Action.
func (RestartComponent) Traits() Traits {
	return Traits{Optional: AlwaysOptional, NonAtomic: true, MayStart: KubeletMembers}
}

// Text implements Action.
func (a RestartComponent) Text() i18n.Text {
	return i18n.New("action.restart-component", "Restart %s", a.Role)
}

func (a RestartComponent) undo() []Action { return []Action{a} }
