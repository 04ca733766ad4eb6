package action

import "github.com/salvor-project/salvor/internal/base/i18n"

// KindDeployAgent is the Kind of DeployAgent.
const KindDeployAgent Kind = "deploy-agent"

// DeployAgent applies the objects that run the agent in a managed cluster.
type DeployAgent struct {
	// Settings is the SHA-256 digest of the agent's image name and files.
	Settings string `json:"settings"`
	// Previous is the digest of the settings that a rollback restores. Without it, a rollback deletes the agent.
	Previous string `json:"previous,omitempty"`
	// From is the directory with the settings, each named by its digest.
	From string `json:"from"`
}

// Kind implements Action.
func (DeployAgent) Kind() Kind { return KindDeployAgent }

// Risk implements Action.
func (DeployAgent) Risk() Risk { return RiskLow }

// Traits implements Action.
func (DeployAgent) Traits() Traits { return Traits{Persists: true, NonAtomic: true} }

// Text implements Action.
func (DeployAgent) Text() i18n.Text {
	return i18n.New("action.deploy-agent",
		"Apply Deployment salvor/salvor-agent, its Secret and read-only RBAC")
}

func (a DeployAgent) undo() []Action {
	if a.Previous == "" {
		return []Action{UndeployAgent{}}
	}
	return []Action{DeployAgent{Settings: a.Previous, From: a.From}}
}

// KindUndeployAgent is the Kind of UndeployAgent.
const KindUndeployAgent Kind = "undeploy-agent"

// UndeployAgent deletes the agent's Deployment and its other objects, except for the namespace.
type UndeployAgent struct{}

// Kind implements Action.
func (UndeployAgent) Kind() Kind { return KindUndeployAgent }

// Risk implements Action.
func (UndeployAgent) Risk() Risk { return RiskLow }

// Traits implements Action.
func (UndeployAgent) Traits() Traits { return Traits{Persists: true} }

// Text implements Action.
func (UndeployAgent) Text() i18n.Text {
	return i18n.New("action.undeploy-agent",
		"Delete Deployment salvor/salvor-agent, its Secret and RBAC")
}
