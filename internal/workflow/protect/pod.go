package protect

import (
	"context"
	"slices"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/config"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/repair/agentsetup"
	"github.com/salvor-project/salvor/internal/vault/bundle"
	"github.com/salvor-project/salvor/internal/vault/s3"
)

// Pod holds the settings of an agent that the Helm chart runs. The S3 access key is in the environment.
type Pod struct {
	Request
	Cluster string
	// Seed is the secret from which all agents derive the same keys.
	Seed string
	// CA holds the PEM certificates that verify the S3 servers, if the node's do not.
	CA string
	// Survives is vault.objectives.survives.
	Survives cluster.Disaster
}

// Configure discovers the cluster from inside a pod, and writes the agent's configuration and keys to
// cluster.AgentDir, which must be a volume of that pod. It returns the configuration.
func (p Pod) Configure(ctx context.Context) (cluster.Config, error) {
	cfg, err := discoverFromPod(ctx, p.Cluster)
	if err != nil {
		return cfg, err
	}
	files, err := p.files(cfg)
	if err != nil {
		return cfg, err
	}
	for _, f := range files {
		if err := durable.WriteFile(f.Path, f.Data, f.Mode); err != nil {
			return cfg, err
		}
	}
	return config.Load(agentsetup.ConfigFile)
}

// files returns what `salvor protect` would install on the local host if that already had the derived
// keys, without the unit.
func (p Pod) files(cfg cluster.Config) ([]bundle.File, error) {
	keys, err := backup.DeriveKeys(p.Seed)
	if err != nil {
		return nil, err
	}
	agent := plan.Agent{Host: cfg.LocalHost(), Facts: agentsetup.Facts{Files: map[string]bundle.File{
		onHosts(signingKey): {Data: keys.Signing}, onHosts(agentKey): {Data: keys.Identity}, onHosts(peerKey): {Data: keys.Peer},
	}}}
	s := newSetup(cfg, agentsetup.ConfigFile, []plan.Agent{agent})
	if err := p.setVault(s); err != nil {
		return nil, err
	}
	if slices.ContainsFunc(s.Config.Vault.Targets, NeedsAccessKey) { // the chart's key is meant for the agents
		if p.AccessKey, err = s3.AccessKey("", ""); err != nil {
			return nil, err
		}
	}
	if err := s.complete(p.Request); err != nil {
		return nil, err
	}
	if s.HasNewRecoveryKey() { // a key generated in a pod would never reach the operator
		return nil, i18n.Errorf("set the chart's recipient to the public key of your recovery key")
	}
	files, err := s.agentFiles(agent)
	return slices.DeleteFunc(files, func(f bundle.File) bool { return f.Path == agentsetup.UnitFile }), err
}

// setVault sets the targets without contacting them, so that a pod also starts while one is down.
func (p Pod) setVault(s *Setup) error {
	v := &cluster.Vault{}
	for _, text := range p.Targets {
		t, err := ParseTarget(text)
		if err != nil {
			return err
		}
		if _, twice := findTarget(v.Targets, t); twice {
			continue
		}
		t.Name, t.Offsite = newName(t, v.Targets), true
		if err := p.prepareBucket(s, t); err != nil {
			return err
		}
		v.Targets = append(v.Targets, t)
	}
	v.Objectives, s.Config.Vault = objectivesFor(v.Targets), v
	v.Objectives.Survives = p.Survives
	return nil
}
