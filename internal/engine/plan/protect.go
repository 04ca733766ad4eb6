package plan

import (
	"path/filepath"
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/repair/agentsetup"
	"github.com/salvor-project/salvor/internal/repair/hostfiles"
)

// The tasks of `salvor protect`.
const (
	// TaskProtect installs or updates the agents, and checks that they work.
	TaskProtect Task = "protect"
	// TaskUnprotect removes the agents.
	TaskUnprotect Task = "unprotect"
)

// Agent is the agent on one host, and the files that it lacks.
type Agent struct {
	Host cluster.Host
	agentsetup.Facts
	Install []hostfiles.Entry
	// Erase lists the keys of which the host must keep no copy.
	Erase []string
}

func (a Agent) installation(caseName string) action.InstallAgent {
	files := action.PutFiles{Files: a.Install, From: FetchedDir(a.Host, caseName), Aside: replacedDir(a.Host, caseName)}
	return action.InstallAgent{ReplaceFiles: action.ReplaceFiles{PutFiles: files}}
}

// Protect returns a plan that installs what differs on each host, and then checks all agents. It
// returns ErrNothingToDo if they are up to date and have passed the checks.
func Protect(cfg cluster.Config, agents []Agent, caseName string, warnings ...i18n.Text) (Plan, error) {
	var s sequence
	var installs, starts []Step
	for _, a := range agents {
		name := a.Host.Name
		files := a.installation(caseName)
		// The targets are tested first, so that a running agent never gets settings that fail. The hosts
		// take turns, because they write the same objects to a shared target.
		s.then(name, "targets."+name, action.CheckAgent{Check: agentsetup.CheckTargets, Staged: files.Files, From: files.From})
		if len(a.Install) > 0 {
			installs = append(installs, step(name, name, files))
		}
		if len(a.Install) > 0 || !a.Started {
			starts = append(starts, step(name, name, action.StartAgent{WasRunning: a.Running}))
		}
	}
	if len(starts) == 0 && !slices.ContainsFunc(agents, func(a Agent) bool { return !a.Verified }) {
		return Compose(TaskProtect, cfg, caseName, nil)
	}
	check := func(c agentsetup.Check, on ...Agent) {
		var steps []Step
		for _, a := range on {
			steps = append(steps, step(a.Host.Name, string(c)+"."+a.Host.Name, action.CheckAgent{Check: c}))
		}
		s.together(steps)
	}
	s.together(installs)
	s.together(starts) // agents serve only agents of their own version
	check(agentsetup.CheckPeers, agents...)
	if cfg.Vault.Log.Every > 0 {
		check(agentsetup.CheckLog, agents[0])
	}
	if len(starts) > 0 && starts[0].Host == agents[0].Host.Name { // its start shows which backups have the new settings
		check(agentsetup.CheckFirstBackup, agents[0])
	} else {
		check(agentsetup.CheckBackup, agents[0])
	}
	if cfg.Backup.WebhookFile != "" {
		check(agentsetup.CheckAlert, agents[0])
	}
	check(agentsetup.CheckHealth, agents...)
	s.together(eraseReplacedKeys(agents...))
	return Compose(TaskProtect, cfg, caseName, s.steps, warnings...)
}

// eraseReplacedKeys returns the steps that delete the old copies of the keys that the plan empties. They
// come last, because a rollback needs those copies.
func eraseReplacedKeys(agents ...Agent) (steps []Step) {
	for _, a := range agents {
		if slices.ContainsFunc(a.Install, func(e hostfiles.Entry) bool { return slices.Contains(a.Erase, e.Path) }) {
			steps = append(steps, step(a.Host.Name, a.Host.Name, action.EraseKeys{Paths: a.Erase, OnlyCopies: true}))
		}
	}
	return steps
}

// LastKeyWarning says that a plan keeps the agents' key, although they no longer need it.
func LastKeyWarning() i18n.Text {
	return i18n.New(keepsLastKey,
		"No recovery key is known to decrypt the backups, so agent.key is only moved aside. Save a copy of it before `salvor case cleanup` deletes it.")
}

// removalWarnings says what removing the agents does to their keys.
func removalWarnings(agents ...Agent) (warnings []i18n.Text) {
	has := func(paths []string, name string) bool {
		return slices.ContainsFunc(paths, func(path string) bool { return filepath.Base(path) == name })
	}
	if slices.ContainsFunc(agents, func(a Agent) bool { return has(a.Erase, agentsetup.KeyName) }) {
		warnings = append(warnings, i18n.New("warning.agent-key-erased",
			"Afterwards only your recovery key decrypts the backups. Test it first: salvor vault key check --identity KEY"))
	} else if slices.ContainsFunc(agents, func(a Agent) bool { return has(a.Removable, agentsetup.KeyName) }) {
		warnings = append(warnings, LastKeyWarning())
	}
	if slices.ContainsFunc(agents, func(a Agent) bool {
		return has(a.Removable, agentsetup.PassphraseName) && !has(a.Erase, agentsetup.PassphraseName)
	}) {
		warnings = append(warnings, i18n.New("warning.passphrase-kept",
			"This machine has no copy of the vault's passphrase, so it stays on the hosts until `salvor case cleanup`."))
	}
	return warnings
}

// Unprotect returns a plan that removes the agents that Protect has installed.
func Unprotect(cfg cluster.Config, agents []Agent, caseName string) (Plan, error) {
	stop := i18n.New("warning.unprotect", "Backups, log shipping and alerts stop. Existing backups, salvor.yaml and your keys are kept.")
	return Compose(TaskUnprotect, cfg, caseName, removalSteps(agents, caseName), append([]i18n.Text{stop}, removalWarnings(agents...)...)...)
}

func removalSteps(agents []Agent, caseName string) []Step {
	var stops, erasures, removals []Step
	for _, a := range agents {
		name := a.Host.Name
		if slices.Contains(a.Removable, agentsetup.UnitFile) {
			stops = append(stops, step(name, name, action.StopAgent{}))
		}
		if len(a.Erase) > 0 {
			erasures = append(erasures, step(name, name, action.EraseKeys{Paths: a.Erase}))
		}
		if len(a.Removable) > 0 {
			removals = append(removals, step(name, name, action.RemoveAgent{Paths: a.Removable, Aside: replacedDir(a.Host, caseName)}))
		}
	}
	var s sequence
	s.together(stops)
	s.together(erasures)
	s.together(removals)
	return s.steps
}

// replacedDir returns the directory on a host that keeps the files that a case has replaced.
func replacedDir(h cluster.Host, caseName string) string {
	return filepath.Join(h.StatePath(), "replaced", caseName)
}
