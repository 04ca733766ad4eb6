package protect

import (
	"bytes"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/config"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/host/ssh/sshconfig"
	"github.com/salvor-project/salvor/internal/repair/agentsetup"
	"github.com/salvor-project/salvor/internal/repair/hostfiles"
	"github.com/salvor-project/salvor/internal/vault/bundle"
)

// compareFiles records which of its files an agent lacks.
func (s *Setup) compareFiles(a *plan.Agent) error {
	files, err := s.agentFiles(*a)
	if a.NewBinary != nil {
		a.Install = append(a.Install, *a.NewBinary)
	}
	for _, f := range files {
		if has := a.Files[f.Path]; has.Mode != f.Mode || !bytes.Equal(has.Data, f.Data) {
			a.Install, s.uploads[a.Host.Name] = append(a.Install, hostfiles.EntryOf(f)), append(s.uploads[a.Host.Name], f)
		}
	}
	if s.Config.Backup.Unproven {
		a.Erase = []string{s.agentPath(agentKey)}
	}
	for i := range a.Install {
		a.Install[i].Replace = true
	}
	return err
}

// agentFiles returns an agent's files other than the binary. The configuration comes last, because a
// running agent reloads it.
func (s *Setup) agentFiles(a plan.Agent) ([]bundle.File, error) {
	cfg := s.agentConfig(a.Host.Name)
	text, err := config.Render(cfg, []string{"`salvor protect` overwrites this file. Make lasting changes in your own salvor.yaml, and run it again."})
	if err == nil {
		_, err = config.Parse(s.AgentConfigPath(), text)
	}
	files := s.unitFiles(cfg)
	names := slices.Collect(maps.Keys(s.secrets))
	// A key that is no longer used is emptied rather than deleted, so that a rollback restores it.
	if old := s.installed; old.Backup != nil {
		for _, name := range append(slices.Collect(maps.Keys(sharedFiles(&old))), agentKey) {
			if len(a.Files[s.agentPath(name)].Data) > 0 {
				names = appendNew(names, name)
			}
		}
	}
	slices.Sort(names)
	for _, name := range names {
		files = append(files, s.privateFile(s.agentPath(name), s.secrets[name]))
	}
	return append(files, s.privateFile(s.AgentConfigPath(), text)), err
}

// privateFile returns a file that only the agent's user can read.
func (s *Setup) privateFile(path string, data []byte) bundle.File {
	f := bundle.File{Path: path, Mode: 0o600, Data: data}
	if s.Mode() == cluster.AgentManual {
		f.UID, f.GID = os.Geteuid(), os.Getegid()
	}
	return f
}

// unitFiles returns the systemd unit of the agent with this configuration, if it has one.
func (s *Setup) unitFiles(cfg cluster.Config) []bundle.File {
	render := agentsetup.UnitText
	switch s.Mode() {
	case cluster.AgentManual, cluster.AgentDeployment:
		return nil
	case cluster.AgentSystemd:
		render = agentsetup.ManagedUnitText
	}
	// With drill.programs, each test restore of a managed cluster starts an API server, as a drill does.
	drills := cfg.Drill.Schedule != "" || cfg.Managed != nil && cfg.Drill.Programs != ""
	return []bundle.File{{Path: agentsetup.UnitFile, Mode: 0o644, Data: []byte(render(writableDirs(cfg), drills))}}
}

// agentConfig returns the configuration of a host's agent. It has the other hosts' SSH addresses, for an
// operator who works on this host, but no key for them.
func (s *Setup) agentConfig(host string) cluster.Config {
	cfg := clone(s.Config)
	for i, h := range cfg.Hosts {
		h.Address, h.Via = sshAddress(s.Config, h), cluster.ViaSSH
		h.Jump, h.Identities, h.KnownHosts = nil, nil, ""
		if h.Name == host {
			h.Address, h.Via, h.Sudo = "", cluster.ViaLocal, false
		}
		cfg.Hosts[i] = h
	}
	for name, setting := range sharedFiles(&cfg) {
		*setting = s.agentPath(name)
	}
	clearAWSProfiles(cfg.Vault.Targets) // the agents' file has only one
	cfg.Backup.PeerKey, cfg.Vault.Identity = s.agentPath(peerKey), ""
	if s.secrets[agentKey] != nil {
		cfg.Vault.Identity = s.agentPath(agentKey)
	}
	if cfg.Managed != nil {
		return s.managedAgentConfig(cfg)
	}
	return cfg
}

// sshAddress returns an address of a host that works without this machine's SSH configuration.
func sshAddress(cfg cluster.Config, h cluster.Host) string {
	route, err := sshconfig.Default().Resolve(h.Address, h.Jump, "")
	if err != nil { // a local host has no address
		return "root@" + clusterAddress(cfg, h)
	}
	if route.Address.ProxyCommand != "" { // the name and port may make sense only to that command
		return route.Address.User + "@" + clusterAddress(cfg, h)
	}
	return route.Address.User + "@" + strings.TrimSuffix(route.Address.HostPort(), ":22")
}

// writableDirs returns the directories to which the agent with this configuration writes.
func writableDirs(cfg cluster.Config) []string {
	me := cfg.LocalHost()
	dirs := appendNew(nil, me.StateDir, cfg.Hosts[0].StateDir, cfg.Backup.StateDir, cfg.Backup.Scratch)
	for _, t := range cfg.Vault.Targets {
		if isOn(t, me.Name) {
			dirs = appendNew(dirs, t.Dir, t.Removable)
		}
	}
	return slices.DeleteFunc(dirs, func(dir string) bool { return !strings.HasPrefix(dir, "/") || dir == cluster.DefaultStateDir })
}
