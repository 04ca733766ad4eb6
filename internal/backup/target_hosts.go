package backup

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// hostsOf returns the hosts through which a target is reached, without those that are gone.
// isRemote is false if this machine needs no host for it. A name that is not in the configuration
// comes from the command line, and is used as an SSH address.
func hostsOf(cfg cluster.Config, t cluster.VaultTarget) (hosts []cluster.Host, isRemote bool) {
	for _, name := range t.Hosts {
		switch h, known := cfg.Host(name); {
		case !known:
			hosts = append(hosts, cluster.Host{Name: name, Via: cluster.ViaSSH, Address: name})
		case h.Via == cluster.ViaLocal:
			return nil, false
		case !h.Gone:
			hosts = append(hosts, h)
		}
	}
	return hosts, len(t.Hosts) > 0
}

// UsesHosts reports whether a target of the vault is reached through another host.
func UsesHosts(cfg cluster.Config) bool {
	return cfg.Vault != nil && slices.ContainsFunc(cfg.Vault.Targets, func(t cluster.VaultTarget) bool {
		hosts, _ := hostsOf(cfg, t)
		return len(hosts) > 0
	})
}

// remainingTargets returns the vault without the targets whose hosts are all gone.
func remainingTargets(cfg cluster.Config) (*cluster.Vault, error) {
	if cfg.Vault == nil || len(cfg.Vault.Targets) == 0 {
		return nil, ErrNoVault
	}
	v := *cfg.Vault
	v.Targets = slices.DeleteFunc(slices.Clone(v.Targets), func(t cluster.VaultTarget) bool {
		hosts, isRemote := hostsOf(cfg, t)
		return isRemote && len(hosts) == 0
	})
	if len(v.Targets) == 0 {
		return nil, i18n.Errorf("all vault targets are on hosts that are gone: if there is another copy, pass it with --target")
	}
	return &v, nil
}
