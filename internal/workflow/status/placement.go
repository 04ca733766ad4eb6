package status

import (
	"context"
	"net"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/host/ssh/sshconfig"
)

// placement says what a target's storage depends on.
type placement struct {
	target string
	// machine is the control plane machine that has the storage, or "" if none does.
	machine string
	// withEtcd says whether the storage is on etcd's file system.
	withEtcd Answer
	// mayBeShare is true if the directory could not be inspected, and so may be outside the machine.
	mayBeShare bool
}

// readPlacements finds out where the vault's targets are.
func readPlacements(ctx context.Context, fleet *rpc.Fleet, cfg cluster.Config, facts cluster.Facts) []placement {
	if cfg.Vault == nil {
		return nil
	}
	return wait.Parallel(cfg.Vault.Targets, func(t cluster.VaultTarget) placement {
		p := placement{withEtcd: No}
		switch {
		case cfg.Managed != nil: // the provider's machines have no target
		case t.IsOnServer():
			p = serverPlacement(cfg, facts, withAddresses(ctx, storageHost(t.Storage())))
		case t.Dir != "":
			p = directoryPlacement(ctx, fleet, cfg, facts, t)
		}
		p.target = t.Name
		return p
	})
}

func directoryPlacement(ctx context.Context, fleet *rpc.Fleet, cfg cluster.Config, facts cluster.Facts, t cluster.VaultTarget) placement {
	hosts := t.Hosts
	if len(hosts) == 0 {
		hosts = localControlPlanes(cfg)
	}
	if !slices.ContainsFunc(hosts, cfg.IsControlPlane) {
		return placement{withEtcd: No}
	}
	for _, name := range hosts {
		h, err := fleet.Host(name)
		if seen, _ := facts.Host(name); err != nil || !seen.Reached.OK {
			continue
		}
		switch storage, err := h.InspectStorage(ctx, cfg, t.Dir); {
		case err != nil:
		case storage.WithEtcd:
			return placement{machine: machineOf(cfg, name), withEtcd: Yes}
		case storage.Share != "": // SERVER:/PATH or /SERVER/PATH
			return serverPlacement(cfg, facts, withAddresses(ctx, hostname("//"+strings.TrimLeft(storage.Share, "/"))))
		default:
			return placement{machine: machineOf(cfg, name), withEtcd: No}
		}
	}
	return placement{machine: machineOf(cfg, hosts[0]), withEtcd: NotKnown, mayBeShare: true}
}

// withAddresses returns a server's name, followed by the addresses that it resolves to.
func withAddresses(ctx context.Context, server string) []string {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	addresses, _ := net.DefaultResolver.LookupHost(ctx, server) // only a proxy or the nodes may know the name
	return append([]string{server}, addresses...)
}

// serverPlacement recognizes a storage server by the name or address of a control plane host. names
// is the result of withAddresses.
func serverPlacement(cfg cluster.Config, facts cluster.Facts, names []string) placement {
	if strings.HasSuffix(names[0], ".svc") || strings.Contains(names[0], ".svc.cluster.local") {
		return placement{machine: names[0], withEtcd: NotKnown} // a Service needs the control plane
	}
	isLoopback := slices.ContainsFunc(names, func(n string) bool { return n == "localhost" || net.ParseIP(n).IsLoopback() })
	for _, h := range cfg.ControlPlanes().Hosts {
		addresses := addressesOf(cfg, facts, h.Name)
		runsHere := slices.ContainsFunc(names, func(n string) bool { return n == h.Name || slices.Contains(addresses, n) })
		if isLoopback {
			runsHere = !cfg.IsRemote(h.Name)
		}
		if runsHere {
			return placement{machine: machineOf(cfg, h.Name), withEtcd: NotKnown}
		}
	}
	return placement{withEtcd: No}
}

// addressesOf returns a host's addresses. If they were not observed, the one in salvor.yaml stands for them, so that
// a server does not appear to be outside the nodes just because its host is down.
func addressesOf(cfg cluster.Config, facts cluster.Facts, host string) []string {
	seen, _ := facts.Host(host)
	if addresses, known := seen.Node.Addresses.Get(); known {
		return addresses
	}
	if own := cfg.OwnAddress(host); own != "" {
		return []string{own}
	}
	return nil
}

// storageHost returns the name or address of a storage server, with an SSH alias resolved.
func storageHost(s cluster.Storage) string {
	if !s.OverSSH {
		return hostname(s.Server)
	}
	route, _ := sshconfig.Default().Resolve(s.Server, nil, "") // an invalid address has no copy
	return route.Address.Host
}

func hostname(address string) string {
	u, err := url.Parse(address)
	if err != nil {
		return ""
	}
	return u.Hostname()
}

func localControlPlanes(cfg cluster.Config) (names []string) {
	for _, h := range cfg.ControlPlanes().Hosts {
		if !cfg.IsRemote(h.Name) {
			names = append(names, h.Name)
		}
	}
	return names
}

// machineOf names the machine of a host. All local hosts share one.
func machineOf(cfg cluster.Config, host string) string {
	if cfg.IsRemote(host) {
		return host
	}
	return "localhost"
}
