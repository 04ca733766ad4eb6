package peer

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// Enabled reports whether a configuration is that of a node whose agent connects to other agents.
func Enabled(cfg cluster.Config) bool {
	return cfg.Backup != nil && cfg.Backup.PeerKey != "" && cfg.LocalHost().Name != ""
}

// LeftOut reports whether a node ignores a host because that host has no agent. A control plane
// host is never left out, since a diagnosis or a backup without it would be incomplete.
func LeftOut(cfg cluster.Config, host string) bool {
	h, _ := cfg.Host(host)
	return Enabled(cfg) && h.Via == cluster.ViaSSH && h.Agent == "" && !cfg.IsControlPlane(host)
}

// Covered returns the configuration without the hosts that are LeftOut. It is for observing, and
// must not be saved.
func Covered(cfg cluster.Config) cluster.Config {
	out, kept := cfg, cfg.Only(func(host string) bool { return !LeftOut(cfg, host) })
	out.Hosts, out.Kubernetes = kept.Hosts, kept.Kubernetes
	out.Snapshots = slices.DeleteFunc(slices.Clone(cfg.Snapshots), func(p cluster.SnapshotPlace) bool { return LeftOut(cfg, p.Host) })
	out.Witnesses = slices.DeleteFunc(slices.Clone(cfg.Witnesses), func(p cluster.WitnessPlace) bool { return LeftOut(cfg, p.Host) })
	return out
}
