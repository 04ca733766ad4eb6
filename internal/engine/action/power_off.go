package action

import (
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// BootSession identifies one boot of a host. An action that embeds it counts as done once the host has
// a different boot ID, so a retried step does not stop a host that has already come back.
type BootSession struct {
	Boot string `json:"boot,omitempty"`
}

// RoleKubelet selects the kubelet in Halt.
const RoleKubelet cluster.Role = "kubelet"

// KindHalt is the Kind of Halt.
const KindHalt Kind = "halt"

// Halt stops a component on the step's host until the next boot, or until Wake starts it. For a static
// pod, the kubelet must be halted first.
type Halt struct {
	BootSession
	Role cluster.Role `json:"role"`
}

// Kind implements Action.
func (Halt) Kind() Kind { return KindHalt }

// Risk implements Action.
func (Halt) Risk() Risk { return RiskLow }

// Traits implements Action.
func (Halt) Traits() Traits { return Traits{Optional: AlwaysOptional} }

// Text implements Action.
func (a Halt) Text() i18n.Text { return i18n.New("action.halt", "Stop %s", a.Role) }

// KindHaltPods is the Kind of HaltPods.
const KindHaltPods Kind = "halt-pods"

// HaltPods stops pods without deleting them. The kubelet must be halted first, and starts them again
// when it is back.
type HaltPods struct {
	BootSession
	// Wave is stateless, stateful or system.
	Wave string `json:"wave"`
	// Except lists the UIDs of the pods that a later step stops. Static pods are skipped too.
	Except []string `json:"except,omitempty"`
	// Grace is the upper limit for the pods' own grace periods.
	Grace cluster.Duration `json:"grace"`
}

// Kind implements Action.
func (HaltPods) Kind() Kind { return KindHaltPods }

// Risk implements Action.
func (HaltPods) Risk() Risk { return RiskLow }

// Traits implements Action.
func (HaltPods) Traits() Traits { return Traits{Optional: AlwaysOptional} }

// Text implements Action.
func (a HaltPods) Text() i18n.Text {
	switch a.Wave {
	case "stateful":
		return i18n.New("action.halt-pods-stateful", "Stop the stateful pods and flush their volumes")
	case "system":
		return i18n.New("action.halt-pods-system", "Stop the storage, network and system pods")
	}
	return i18n.New("action.halt-pods", "Stop the stateless pods")
}

// Killed is the result of HaltPods: the pods that did not exit within their grace period.
type Killed struct {
	Pods []string `json:"killed,omitempty"`
}

// KindSwitchOff is the Kind of SwitchOff.
const KindSwitchOff Kind = "switch-off"

// SwitchOff powers off or reboots the step's host after a delay of a few seconds.
type SwitchOff struct {
	BootSession
	Reboot bool `json:"reboot,omitempty"`
}

// Kind implements Action.
func (SwitchOff) Kind() Kind { return KindSwitchOff }

// Risk implements Action.
func (SwitchOff) Risk() Risk { return RiskHigh }

// Traits implements Action.
func (a SwitchOff) Traits() Traits {
	if a.Reboot {
		return Traits{Optional: AlwaysOptional, MayStart: AllMembers}
	}
	return Traits{Optional: AlwaysOptional}
}

// Text implements Action.
func (a SwitchOff) Text() i18n.Text {
	if a.Reboot {
		return i18n.New("action.reboot", "Reboot the host")
	}
	return i18n.New("action.switch-off", "Power off the host")
}
