package protect

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/host/node"
	"github.com/salvor-project/salvor/internal/kube/client"
	"github.com/salvor-project/salvor/internal/repair/agentdeploy"
	"github.com/salvor-project/salvor/internal/repair/agentsetup"
)

// errOtherAgent reports that the installed agent backs up a different cluster.
var errOtherAgent = i18n.Errorf("the installed agent belongs to another cluster")

// Mode returns how the agent of a managed cluster runs, or "" for any other cluster.
func (s *Setup) Mode() string { return cmp.Or(s.Config.Managed, &cluster.Managed{}).Agent }

// InspectAs is Inspect, with the way to run a managed cluster's agent and its image. Empty values keep
// those in salvor.yaml. It refuses to add an agent to one that runs in another way.
func InspectAs(ctx context.Context, fleet *rpc.Fleet, path, mode, image string) (*Setup, error) {
	if mode == "" {
		return Inspect(ctx, fleet, path)
	}
	before := cmp.Or(fleet.Config.Managed.Agent, cluster.AgentDeployment)
	if before != mode {
		// An agent that cannot be inspected, such as that of another machine, is no obstacle.
		if old, err := inspectManaged(ctx, fleet, path, before); err == nil && old.hasAgent() {
			return nil, i18n.WithHint(i18n.Errorf("the cluster already has an agent (%s)", before), "run `salvor protect --remove` first")
		}
	}
	s, err := inspectManaged(ctx, fleet, path, mode)
	if err == nil {
		s.Config.Managed.Image = cmp.Or(image, s.Config.Managed.Image)
	}
	return s, err
}

func (s *Setup) hasAgent() bool { return len(s.agents[0].Removable) > 0 }

// inspectManaged reads a managed cluster's agent that runs in the given way.
func inspectManaged(ctx context.Context, fleet *rpc.Fleet, path, mode string) (s *Setup, err error) {
	cfg := clone(fleet.Config)
	cfg.Managed.Agent = mode
	agent := plan.Agent{Host: cfg.LocalHost()}
	var deployed agentdeploy.Deployed
	switch mode {
	case cluster.AgentSystemd:
		if !canInstallUnit() {
			return nil, i18n.WithHint(i18n.Errorf("the agent's unit needs root and systemd"), "use sudo, or pass --agent manual or --image IMAGE")
		}
		agent.Facts, err = agentsetup.Inspect(ctx, agent.Host)
	case cluster.AgentManual:
		agent.Facts, err = agentsetup.InspectDir(newSetup(cfg, path, nil).agentDir())
	case cluster.AgentDeployment:
		err = agentdeploy.WithDeployed(ctx, cfg.Managed.Node(), func(_ context.Context, _ *client.Client, d agentdeploy.Deployed) error {
			deployed, agent.Facts = d, deployedFacts(d)
			return nil
		})
		cfg.Managed.Image = cmp.Or(cfg.Managed.Image, deployed.Image)
	default:
		return chooseMode(ctx, fleet, path)
	}
	if err != nil {
		return nil, err
	}
	s = newSetup(cfg, path, []plan.Agent{agent})
	s.fleet, s.deployed = fleet, deployed
	return s, s.checkSameCluster()
}

func canInstallUnit() bool { return os.Geteuid() == 0 && node.HasSystemd() }

// chooseMode prefers a Deployment that exists or has an image, and then a unit if this machine can have one.
func chooseMode(ctx context.Context, fleet *rpc.Fleet, path string) (*Setup, error) {
	s, err := inspectManaged(ctx, fleet, path, cluster.AgentDeployment)
	noDeployment := client.HasStatus(err, http.StatusForbidden) || err == nil && !s.hasAgent()
	if !noDeployment || fleet.Config.Managed.Image != "" {
		return s, err
	}
	if canInstallUnit() {
		if s, err := inspectManaged(ctx, fleet, path, cluster.AgentSystemd); !errors.Is(err, errOtherAgent) {
			return s, err
		}
	}
	return inspectManaged(ctx, fleet, path, cluster.AgentManual)
}

// checkSameCluster keeps a managed cluster and another one from taking over each other's unit.
func (s *Setup) checkSameCluster() error {
	var other bool
	switch s.Mode() {
	case "":
		other = s.installed.Managed != nil
	case cluster.AgentSystemd:
		installedByHand := s.agents[0].Running && !s.hasAgent()
		other = installedByHand || s.installed.Vault != nil && !SameCluster(s.Config, s.installed)
	default:
		other = s.installed.Vault != nil && s.installed.Managed == nil
	}
	if other {
		return i18n.WithHint(errOtherAgent, "a machine has only one salvor-agent.service; for a managed cluster, pass --agent manual or --image IMAGE")
	}
	return nil
}

// SameCluster reports whether two configurations describe the same cluster.
func SameCluster(a, b cluster.Config) bool {
	if a.Managed == nil || b.Managed == nil {
		return cluster.SharesURL(a.PeerURLs(), b.PeerURLs())
	}
	if a.Identity.KubeSystemUID == "" || b.Identity.KubeSystemUID == "" {
		return a.Managed.Server == b.Managed.Server
	}
	return a.Identity.KubeSystemUID == b.Identity.KubeSystemUID // clusters behind a tunnel share a URL
}

// adoptManaged takes the installed agent's backup settings. The API stays as this machine reaches it.
func (s *Setup) adoptManaged() {
	cfg, from := &s.Config, clone(s.installed)
	cfg.Cluster, cfg.Vault, cfg.Backup, cfg.Watch = from.Cluster, from.Vault, from.Backup, from.Watch
	cfg.Runbook, cfg.Objectives, cfg.Drill, cfg.Managed.Exclude = from.Runbook, from.Objectives, from.Drill, from.Managed.Exclude
	s.dropPodSettings()
}

// gatherManagedFiles adds the files with which the agent reaches the API and verifies servers.
func (s *Setup) gatherManagedFiles() {
	switch s.Mode() {
	case cluster.AgentSystemd:
		s.secrets[agentsetup.PluginEnvFile] = agentsetup.PluginEnvironment()
	case cluster.AgentDeployment:
		s.secrets[podKubeconfig], s.secrets[agentdeploy.RootsFile] = []byte(agentdeploy.PodKubeconfig), s.trustedRoots()
	}
}

// managedAgentConfig completes agentConfig for a managed cluster.
func (s *Setup) managedAgentConfig(cfg cluster.Config) cluster.Config {
	m := *cfg.Managed
	cfg.Backup.PeerKey, m.StateDir = "", cluster.DefaultStateDir
	pinAWSProfiles(cfg.Vault.Targets) // AWS_PROFILE is meant for the credential plugin
	switch m.Agent {
	case cluster.AgentManual:
		m.StateDir = s.Config.LocalHost().StateDir
	case cluster.AgentDeployment:
		m.Server, m.Kubeconfig, m.Context = agentdeploy.PodServer, s.agentPath(podKubeconfig), ""
		cfg.Backup.Listen, cfg.Backup.StateDir, cfg.Backup.Scratch = fmt.Sprint(":", agentdeploy.PodPort), "", ""
		cfg.Drill, cfg.Hooks = cluster.Drill{}, cluster.Hooks{}
	}
	return cfg.WithManaged(m)
}

// planManaged returns the plan for the completed settings of a managed cluster.
func (s *Setup) planManaged(caseName string) (plan.Plan, error) {
	files, err := s.agentFiles(s.agents[0])
	if err != nil {
		return plan.Plan{}, err
	}
	want := agentdeploy.Deployment{Image: s.Config.Managed.Image, Files: map[string][]byte{}}
	for _, f := range files {
		if len(f.Data) > 0 { // an empty file is a retired key
			want.Files[filepath.Base(f.Path)] = f.Data
		}
	}
	a := plan.ManagedAgent{Agent: s.agents[0], OperatorConfig: s.Path, AgentConfig: s.AgentConfigPath(), Settings: want.Digest(), TestAlert: s.Config.Backup.WebhookFile != ""}
	verified, _ := os.ReadFile(agentsetup.Verified.Path(a.Host)) // without it, the checks are repeated
	a.Verified = string(verified) == a.Settings
	switch s.Mode() {
	case cluster.AgentDeployment:
		if err := s.prepareDeployment(&a, want); err != nil {
			return plan.Plan{}, err
		}
	case cluster.AgentSystemd:
		_, err := queryAgent(s.Config, "/readyz")
		a.Verified = a.Verified && err == nil
		s.warnings = append(s.warnings, i18n.New("warning.plugin-as-root",
			"The unit uses %s as root. Whoever can change that file or its credential plugin can run commands as root.",
			s.Config.Managed.Kubeconfig))
	}
	return plan.ProtectManaged(s.Config, a, caseName, s.warnings...)
}
