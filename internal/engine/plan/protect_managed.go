package plan

import (
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/repair/agentsetup"
)

// ManagedAgent is the agent of a managed cluster. For a Deployment, Started means that its objects are
// intact, and Removable lists them.
type ManagedAgent struct {
	Agent
	// OperatorConfig and AgentConfig are the paths of the operator's and the agent's salvor.yaml.
	OperatorConfig, AgentConfig string
	// Settings is the digest of the settings that the agent should have. Deployed is that of the settings
	// in the cluster, if there are any.
	Settings, Deployed string
	TestAlert          bool
}

// ProtectManaged is Protect for a managed cluster. An agent that the plan starts takes the first
// backup itself, which proves that its own credentials work.
func ProtectManaged(cfg cluster.Config, a ManagedAgent, caseName string, warnings ...i18n.Text) (Plan, error) {
	changes := a.changes(cfg.Managed.Agent, caseName)
	if len(changes) == 0 && a.Verified {
		return Compose(TaskProtect, cfg, caseName, nil)
	}
	checks := []action.CheckAgent{{Check: agentsetup.CheckReady, Config: a.OperatorConfig}}
	if cfg.Managed.Agent == cluster.AgentManual {
		checks[0] = action.CheckAgent{Check: agentsetup.CheckBackup, Config: a.AgentConfig}
	}
	if a.TestAlert {
		checks = append(checks, action.CheckAgent{Check: agentsetup.CheckAlert, Config: a.OperatorConfig})
	}
	checks[len(checks)-1].Verifies = a.Settings

	var s sequence
	host := a.Host.Name
	s.then(host, "targets", action.CheckAgent{Check: agentsetup.CheckTargets, Config: a.OperatorConfig})
	for _, change := range changes {
		s.then(host, host, change)
	}
	for _, c := range checks {
		s.then(host, string(c.Check), c)
	}
	if cfg.Managed.Agent != cluster.AgentDeployment {
		s.together(eraseReplacedKeys(a.Agent))
	}
	return Compose(TaskProtect, cfg, caseName, s.steps, warnings...)
}

// changes returns the actions that bring the agent up to date. mode is cluster.Managed.Agent.
func (a ManagedAgent) changes(mode, caseName string) (all []action.Action) {
	if mode == cluster.AgentDeployment {
		if a.Started && a.Deployed == a.Settings {
			return nil
		}
		return []action.Action{action.DeployAgent{Settings: a.Settings, Previous: a.Deployed, From: FetchedDir(a.Host, caseName)}}
	}
	if len(a.Install) > 0 {
		all = append(all, a.installation(caseName))
	}
	if mode == cluster.AgentSystemd && (len(a.Install) > 0 || !a.Started) {
		all = append(all, action.StartAgent{WasRunning: a.Running})
	}
	return all
}

// UnprotectManaged is Unprotect for a managed cluster.
func UnprotectManaged(cfg cluster.Config, a Agent, caseName string) (Plan, error) {
	steps, warnings := removalSteps([]Agent{a}, caseName), []i18n.Text{i18n.New("warning.unprotect-managed",
		"Backups and alerts stop. Existing backups, salvor.yaml and your keys are kept.")}
	switch mode := cfg.Managed.Agent; {
	case mode == cluster.AgentDeployment && len(a.Removable) > 0:
		steps = []Step{step(a.Host.Name, a.Host.Name, action.UndeployAgent{})}
	case mode == cluster.AgentManual:
		warnings = append(warnings, i18n.New("warning.stop-manual-agent", "Stop the `salvor setup agent` process yourself."))
	}
	return Compose(TaskUnprotect, cfg, caseName, steps, append(warnings, removalWarnings(a)...)...)
}
