package action

import (
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// KindDisableComponent is the Kind of DisableComponent.
const KindDisableComponent Kind = "fence-component"

// DisableComponent stops a control plane component on the step's host and prevents it from starting,
// even after a reboot. It is done once the process, port and sandbox are gone. It also succeeds if the
// component is not running.
type DisableComponent struct {
	Role cluster.Role `json:"role"`
	// Kill gives the component no time to finish its requests.
	Kill bool `json:"kill,omitempty"`
}

// Kind implements Action.
func (DisableComponent) Kind() Kind { return KindDisableComponent }

// Risk implements Action.
func (DisableComponent) Risk() Risk { return RiskLow }

// Traits implements Action.
func (a DisableComponent) Traits() Traits {
	return Traits{Stops: Process{Role: a.Role}, Optional: AlwaysOptional}
}

// Text implements Action.
func (a DisableComponent) Text() i18n.Text {
	return i18n.New("action.fence-component",
		"Disable the manifest or unit of %s, and wait until its process, port and sandbox are gone", a.Role)
}

// KindEnableComponent is the Kind of EnableComponent.
const KindEnableComponent Kind = "release-component"

// EnableComponent enables a control plane component on the step's host and waits until it is running.
// It also succeeds if the component is already running.
type EnableComponent struct {
	Role cluster.Role `json:"role"`
}

// Kind implements Action.
func (EnableComponent) Kind() Kind { return KindEnableComponent }

// Risk implements Action.
func (EnableComponent) Risk() Risk { return RiskLow }

// Traits implements Action.
func (a EnableComponent) Traits() Traits {
	return Traits{Enables: Process{Role: a.Role}, Starts: true, Optional: AlwaysOptional, MayStart: KubeletMembers}
}

// Text implements Action.
func (a EnableComponent) Text() i18n.Text {
	return i18n.New("action.release-component", "Re-enable %s", a.Role)
}
