package action

import (
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// BootTimeout is how long a host may take to boot.
const BootTimeout = 10 * time.Minute

// KindSwitchOn is the Kind of SwitchOn.
const KindSwitchOn Kind = "switch-on"

// SwitchOn runs an operator's power-on command until the other host's sshd responds. The command is
// repeated because a host that is still shutting down ignores it. Without an address, it runs until it
// succeeds once.
type SwitchOn struct {
	Command []string `json:"command"`
	Address string   `json:"address,omitempty"`
}

// Kind implements Action.
func (SwitchOn) Kind() Kind { return KindSwitchOn }

// Risk implements Action.
func (SwitchOn) Risk() Risk { return RiskLow }

// Traits implements Action.
func (SwitchOn) Traits() Traits { return Traits{Optional: AlwaysOptional} }

// Text implements Action.
func (a SwitchOn) Text() i18n.Text {
	return i18n.New("action.switch-on", "Power on: %s", strings.Join(a.Command, " "))
}

// KindAwaitBoot is the Kind of AwaitBoot.
const KindAwaitBoot Kind = "await-boot"

// AwaitBoot waits until the step's host responds, with a different boot ID if one is given. Its result
// identifies the host's current boot.
type AwaitBoot struct {
	BootSession
}

// Kind implements Action.
func (AwaitBoot) Kind() Kind { return KindAwaitBoot }

// Risk implements Action.
func (AwaitBoot) Risk() Risk { return RiskNone }

// Traits implements Action.
func (AwaitBoot) Traits() Traits { return Traits{Boots: true, Optional: AlwaysOptional} }

// Text implements Action.
func (AwaitBoot) Text() i18n.Text {
	return i18n.New("action.await-boot", "Wait until the host has booted")
}

// KindWake is the Kind of Wake.
const KindWake Kind = "wake"

// Wake starts what Halt stopped on the step's host, and cancels a pending power-off.
type Wake struct{}

// Kind implements Action.
func (Wake) Kind() Kind { return KindWake }

// Risk implements Action.
func (Wake) Risk() Risk { return RiskLow }

// Traits implements Action.
func (Wake) Traits() Traits {
	return Traits{Completes: KindAwaitBoot, Optional: AlwaysOptional, MayStart: AllMembers}
}

// Text implements Action.
func (Wake) Text() i18n.Text {
	return i18n.New("action.wake", "Start the kubelet and any stopped control plane components")
}

// KindAwaitPods is the Kind of AwaitPods.
const KindAwaitPods Kind = "await-pods"

// AwaitPods waits until the given pods on a node are ready, with containers that started after Since.
// The start time matters because the API shows the status from before the reboot for a while.
type AwaitPods struct {
	Node  string    `json:"node"`
	UIDs  []string  `json:"uids,omitempty"`
	Since time.Time `json:"since"`
}

// Kind implements Action.
func (AwaitPods) Kind() Kind { return KindAwaitPods }

// Risk implements Action.
func (AwaitPods) Risk() Risk { return RiskNone }

// Traits implements Action.
func (AwaitPods) Traits() Traits { return Traits{} }

// Text implements Action.
func (a AwaitPods) Text() i18n.Text {
	return i18n.New("action.await-pods", "Wait until the pods of %s are ready again", a.Node)
}
