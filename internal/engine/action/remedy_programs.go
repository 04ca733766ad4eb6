package action

import (
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// KindRunCommand is the Kind of RunCommand.
const KindRunCommand Kind = "run-command"

// RunCommand runs a command of a repair on the step's host, such as swapoff.
type RunCommand cluster.HostCommand

// Kind implements Action.
func (RunCommand) Kind() Kind { return KindRunCommand }

// Risk implements Action.
func (RunCommand) Risk() Risk { return RiskLow }

// Traits implements Action.
func (a RunCommand) Traits() Traits {
	if a.Output != "" || a.StartsNothing { // one with an output only exports something
		return Traits{NonAtomic: true}
	}
	return Traits{NonAtomic: true, MayStart: AllMembers}
}

// Text implements Action.
func (a RunCommand) Text() i18n.Text {
	return i18n.New("action.run-command", "Run `%s`", strings.Join(a.Run, " "))
}

func (a RunCommand) undo() []Action {
	if len(a.Undo) == 0 {
		return nil
	}
	return []Action{RunCommand{Run: a.Undo}}
}

// KindRestartUnit is the Kind of RestartUnit.
const KindRestartUnit Kind = "restart-unit"

// RestartUnit restarts a systemd unit on the step's host with its current files. It does not wait.
type RestartUnit struct {
	Unit string `json:"unit"`
	// Pods are static pods to stop first. The restarted kubelet starts them without its crash backoff.
	Pods []string `json:"pods,omitempty"`
	// Bypass is set only for a kubelet.
	Bypass Bypass `json:"bypass,omitzero"`
}

// Kind implements Action.
func (RestartUnit) Kind() Kind { return KindRestartUnit }

// Risk implements Action.
func (RestartUnit) Risk() Risk { return RiskLow }

// Traits implements Action.
func (RestartUnit) Traits() Traits {
	return Traits{NonAtomic: true, MayStart: AllMembers}
}

// Text implements Action.
func (a RestartUnit) Text() i18n.Text {
	names := append([]string{strings.TrimSuffix(a.Unit, ".service")}, a.Pods...)
	return a.Bypass.describe(i18n.New("action.restart-unit", "Restart %s", strings.Join(names, ", ")))
}

func (a RestartUnit) undo() []Action { return []Action{RestartUnit{Unit: a.Unit, Pods: a.Pods}} }

// KindAwaitProgram is the Kind of AwaitProgram.
const KindAwaitProgram Kind = "await-program"

// AwaitProgram waits until a program on the step's host keeps running.
type AwaitProgram struct {
	Name string `json:"name"`
	// Unit is its systemd unit, or Manifest the path of its static pod. Without either, it is the static pod of that name.
	Unit     string `json:"unit,omitempty"`
	Manifest string `json:"manifest,omitempty"`
}

// Kind implements Action.
func (AwaitProgram) Kind() Kind { return KindAwaitProgram }

// Risk implements Action.
func (AwaitProgram) Risk() Risk { return RiskNone }

// Traits implements Action.
func (AwaitProgram) Traits() Traits { return Traits{} }

// Text implements Action.
func (a AwaitProgram) Text() i18n.Text {
	return i18n.New("action.await-program", "Wait until %s keeps running", a.Name)
}
