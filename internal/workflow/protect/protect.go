// Package protect sets up backups, log shipping and alerts for a cluster. It completes the operator's
// salvor.yaml, derives each agent's files from it, and plans their installation.
//
// salvor.yaml and the files that it names are the source of truth. Whatever is missing on this machine
// is taken from the installed agents before it is generated, so that a run from another machine keeps
// the cluster's keys.
package protect

import (
	"context"
	"errors"
	"path/filepath"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/config"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/engine/run"
	"github.com/salvor-project/salvor/internal/repair/agentdeploy"
	"github.com/salvor-project/salvor/internal/vault/bundle"
	"github.com/salvor-project/salvor/internal/vault/s3"
	"github.com/salvor-project/salvor/internal/workflow"
	"github.com/salvor-project/salvor/internal/workflow/notify"
)

// Request holds the settings to change. An empty field keeps the current setting, or selects a default.
type Request struct {
	// Targets are added to the vault's targets, or update them. A directory is on the control plane hosts.
	// RemoveTargets are the names or locations of those to remove.
	Targets, RemoveTargets []string
	// AccessKey is for the agents to use with each bucket that names no credentials.
	AccessKey s3.Key
	// Identity is the absolute path of the recovery key, which is created if it does not exist.
	// Recipients are additional public keys.
	Identity   string
	Recipients []string
	// Trusted are the verification keys of backups that an earlier setup has made.
	Trusted []string
	// KeyPlace says where the recovery key is kept.
	KeyPlace string
	// LockFor is how long targets with object lock protect a new backup.
	LockFor time.Duration

	// LogEvery is the shipping interval. Zero turns shipping off.
	LogEvery *time.Duration

	Schedule      string
	Webhook       string
	WebhookFormat cluster.WebhookFormat
}

// Setup is the state that a cluster's agents should have. Nothing is written before Save.
type Setup struct {
	// Config is the operator's configuration, and Path the absolute path of its file.
	Config cluster.Config
	Path   string
	// Forecast is set by Plan.
	Forecast Forecast
	// AccessKeys describes each S3 key that the agents get, without revealing it.
	AccessKeys []i18n.Text

	// OnlyOnNodes is true if all targets would be lost with the control plane nodes.
	OnlyOnNodes bool

	// isNewVault is true if neither the operator nor an agent had a vault configured.
	isNewVault bool
	// addsTarget is true if the request has a target that the vault lacked.
	addsTarget bool
	fleet      *rpc.Fleet
	agents     []plan.Agent
	// installed is the configuration of one installed agent, if there is any.
	installed cluster.Config
	// deployed is the agent in a managed cluster, if it runs as a Deployment.
	deployed agentdeploy.Deployed
	// foundSigners are the verification keys that new targets already have.
	foundSigners []string
	// unsaved has the key files to write on this machine, by path.
	unsaved map[string][]byte
	// secrets has the contents of the agents' key files, by name.
	secrets map[string][]byte
	// uploads has the files that each host lacks.
	uploads  map[string][]bundle.File
	warnings []i18n.Text
}

// Inspect reads the agents of all control plane hosts. path is where the configuration is to be saved.
func Inspect(ctx context.Context, fleet *rpc.Fleet, path string) (*Setup, error) {
	if fleet.Config.Managed != nil {
		return inspectManaged(ctx, fleet, path, fleet.Config.Managed.Agent)
	}
	var agents []plan.Agent
	for _, h := range fleet.Config.ControlPlanes().Hosts {
		switch {
		case h.Gone:
		case fleet.Config.HasMember(h.Name) && len(agents) > 0 && !fleet.Config.HasMember(agents[0].Host.Name):
			agents = slices.Insert(agents, 0, plan.Agent{Host: h}) // the first agent runs the checks that need etcd
		default:
			agents = append(agents, plan.Agent{Host: h})
		}
	}
	if err := checkOneAgentPerMachine(agents); err != nil {
		return nil, err
	}
	err := onEach(fleet, agents, func(i int, h *rpc.Host) (err error) {
		agents[i].Facts, err = h.InspectAgent(ctx, fleet.Config)
		return err
	})
	if err != nil {
		return nil, err
	}
	s := newSetup(fleet.Config, path, agents)
	s.fleet = fleet
	return s, s.checkSameCluster()
}

func checkOneAgentPerMachine(agents []plan.Agent) error {
	local := slices.DeleteFunc(slices.Clone(agents), func(a plan.Agent) bool { return a.Host.Via == cluster.ViaSSH })
	switch {
	case len(agents) == 0:
		return i18n.Errorf("all control plane hosts in salvor.yaml are marked as gone")
	case len(local) > 1:
		return i18n.WithHint(i18n.Errorf("hosts %s and %s are both this machine, which can have only one installed agent", local[0].Host.Name, local[1].Host.Name),
			"run `salvor setup agent` yourself (docs/guides/backups.md)")
	}
	return nil
}

// onEach calls do for the hosts of all agents in parallel. i is the agent's index.
func onEach(fleet *rpc.Fleet, agents []plan.Agent, do func(i int, h *rpc.Host) error) error {
	return errors.Join(wait.Parallel(fleet.Hosts(), func(h *rpc.Host) error {
		if i := slices.IndexFunc(agents, func(a plan.Agent) bool { return a.Host.Name == h.Name }); i >= 0 {
			return do(i, h)
		}
		return nil
	})...)
}

func newSetup(cfg cluster.Config, path string, agents []plan.Agent) *Setup {
	s := &Setup{Config: clone(cfg), Path: path, agents: agents,
		unsaved: map[string][]byte{}, secrets: map[string][]byte{}, uploads: map[string][]bundle.File{}}
	for _, a := range agents {
		if installed, err := config.Parse(s.AgentConfigPath(), a.Files[s.AgentConfigPath()].Data); err == nil && installed.Vault != nil {
			s.installed = installed
			break
		}
	}
	if (cfg.Vault == nil || isFromRecovery(cfg)) && s.installed.Vault != nil && s.checkSameCluster() == nil {
		s.adoptInstalled()
	}
	return s
}

// Plan applies a request, and returns the plan that brings the agents up to date.
func (s *Setup) Plan(ctx context.Context, r Request, caseName string) (plan.Plan, error) {
	if err := s.setTargets(ctx, r); err != nil {
		return plan.Plan{}, err
	}
	if err := s.measure(ctx); err != nil {
		return plan.Plan{}, err
	}
	if err := s.complete(r); err != nil {
		return plan.Plan{}, err
	}
	if s.keepLastKey(ctx) {
		s.warnings = append(s.warnings, plan.LastKeyWarning())
	}
	if s.Config.Managed != nil {
		return s.planManaged(caseName)
	}
	return plan.Protect(s.Config, s.agents, caseName, s.warnings...)
}

// complete fills in all settings other than the targets, and works out the files that each agent lacks.
func (s *Setup) complete(r Request) error {
	if err := s.applySettings(r); err != nil {
		return err
	}
	if err := s.gatherKeys(r); err != nil {
		return err
	}
	if err := s.setLockPeriod(r); err != nil {
		return err
	}
	if webhook := s.secrets[webhookFile]; webhook != nil {
		if err := notify.Validate(webhook, s.Config.Backup.WebhookFormat); err != nil {
			return err
		}
	}
	if err := config.Validate(s.Config); err != nil {
		return err
	}
	s.fitRetention(time.Now())
	s.warnAboutReplaced()
	for i := range s.agents {
		if err := s.compareFiles(&s.agents[i]); err != nil {
			return err
		}
	}
	return nil
}

// PlanRemoval returns the plan that removes the agents.
func (s *Setup) PlanRemoval(ctx context.Context, caseName string) (plan.Plan, error) {
	for i, a := range s.agents {
		s.agents[i].Erase = s.disposableKeys(a)
	}
	s.keepLastKey(ctx)                                                           // the plan says so itself
	if len(s.deployed.Files[agentKey]) > 0 && !s.backupsOpenWithoutAgents(ctx) { // a Secret cannot be moved aside
		return plan.Plan{}, i18n.WithHint(workflow.Refuse([]i18n.Text{i18n.Textf("The agent's Secret may have the last key to the backups.")}),
			"test your recovery key, or a copy of agent.key from that Secret, with `salvor vault key check --identity KEY`")
	}
	if s.Config.Managed != nil {
		return plan.UnprotectManaged(s.Config, s.agents[0], caseName)
	}
	return plan.Unprotect(s.fleet.Config, s.agents, caseName)
}

// Upload copies the files that the plan installs to the hosts' state directories.
func (s *Setup) Upload(ctx context.Context, caseName string) error {
	return onEach(s.fleet, s.agents, func(_ int, h *rpc.Host) error { return run.StageFiles(ctx, h, caseName, s.uploads[h.Name]) })
}

// Save writes the keys, salvor.yaml and the recovery sheet on this machine. The keys come first, so
// that no backup is ever encrypted for a key that was not saved.
func (s *Setup) Save(lang i18n.Language) error {
	if err := s.saveKeys(); err != nil {
		return err
	}
	if err := config.Update(s.Path, s.Config); err != nil {
		return err
	}
	return s.saveSheet(lang)
}

// besideConfig returns a path next to the configuration. Its name starts like that file's, so that
// prod.yaml and test.yaml can share a directory.
func (s *Setup) besideConfig(suffix string) string {
	return s.Path[:len(s.Path)-len(filepath.Ext(s.Path))] + suffix
}
