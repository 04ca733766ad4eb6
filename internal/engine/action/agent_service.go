package action

import (
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/repair/agentsetup"
	"github.com/salvor-project/salvor/internal/repair/hostfiles"
)

// KindStartAgent is the Kind of StartAgent.
const KindStartAgent Kind = "start-agent"

// StartAgent enables the agent's unit, and restarts it with the files that are installed.
type StartAgent struct {
	// WasRunning is true if an agent ran before the plan. A rollback then restarts it instead of stopping it.
	WasRunning bool `json:"wasRunning,omitempty"`
}

// Kind implements Action.
func (StartAgent) Kind() Kind { return KindStartAgent }

// Risk implements Action.
func (StartAgent) Risk() Risk { return RiskLow }

// Traits implements Action.
func (StartAgent) Traits() Traits { return Traits{Persists: true, NonAtomic: true} }

// Text implements Action.
func (StartAgent) Text() i18n.Text {
	return i18n.New("action.start-agent", "Enable and restart salvor-agent.service")
}

func (a StartAgent) undo() []Action {
	if a.WasRunning {
		return []Action{a}
	}
	return []Action{StopAgent{}}
}

// KindStopAgent is the Kind of StopAgent.
const KindStopAgent Kind = "stop-agent"

// StopAgent stops and disables the agent's unit.
type StopAgent struct{}

// Kind implements Action.
func (StopAgent) Kind() Kind { return KindStopAgent }

// Risk implements Action.
func (StopAgent) Risk() Risk { return RiskLow }

// Traits implements Action.
func (StopAgent) Traits() Traits { return Traits{} }

// Text implements Action.
func (StopAgent) Text() i18n.Text {
	return i18n.New("action.stop-agent", "Stop and disable salvor-agent.service")
}

// KindCheckAgent is the Kind of CheckAgent.
const KindCheckAgent Kind = "check-agent"

// CheckAgent runs one check with the agent's configuration and credentials.
type CheckAgent struct {
	// Check selects the check.
	Check agentsetup.Check `json:"check"`
	// Staged lists files that are not installed yet. The check uses their copies in the directory From.
	Staged []hostfiles.Entry `json:"staged,omitempty"`
	From   string            `json:"from,omitempty"`
	// Config is the configuration file of a managed cluster. The check then runs with that file and
	// with the operator's environment, which a credential plugin needs.
	Config string `json:"config,omitempty"`
	// Verifies is the digest of a managed cluster's agent settings. It is recorded if the check passes.
	Verifies string `json:"verifies,omitempty"`
}

// Kind implements Action.
func (CheckAgent) Kind() Kind { return KindCheckAgent }

// Risk implements Action.
func (CheckAgent) Risk() Risk { return RiskNone }

// Traits implements Action.
func (CheckAgent) Traits() Traits { return Traits{} }

// Text implements Action.
func (a CheckAgent) Text() i18n.Text {
	switch a.Check {
	case agentsetup.CheckTargets:
		return i18n.New("action.check-agent-targets", "Initialize and test the targets")
	case agentsetup.CheckPeers:
		return i18n.New("action.check-agent-peers", "Check that the agents reach each other")
	case agentsetup.CheckLog:
		return i18n.New("action.check-agent-log", "Wait until the shipped log is current")
	case agentsetup.CheckBackup, agentsetup.CheckFirstBackup:
		return i18n.New("action.check-agent-backup", "Take a backup and test it")
	case agentsetup.CheckAlert:
		return i18n.New("action.check-agent-alert", "Send a test alert")
	case agentsetup.CheckReady:
		return i18n.New("action.check-agent-ready", "Wait for the agent's first backup")
	}
	return i18n.New("action.check-agent", "Check the agent's health")
}
