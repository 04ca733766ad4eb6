package login

import (
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/host/ssh"
	"github.com/salvor-project/salvor/internal/host/ssh/sshconfig"
)

// Routes returns the ways to reach another machine of model's cluster, in the order to try them.
// The entries of the SSH configuration for its names and its address come first. Without an entry
// for the address, it gets model's user, port, keys, known_hosts file and jump hosts. The last route
// always leads to the address. A name can lead anywhere, so the caller must check who answers.
func Routes(c sshconfig.Config, model cluster.Host, address string, names ...string) (routes []cluster.Host) {
	given, _ := cluster.ParseSSHAddress(model.Address) // zero for the local host
	at := func(host string, port int) cluster.Host {
		h := cluster.Host{Via: cluster.ViaSSH, Address: sshconfig.Format(cluster.SSHAddress{User: given.User, Host: host, Port: port}),
			Jump: model.Jump, Identities: model.Identities, KnownHosts: model.KnownHosts, Sudo: model.Sudo}
		if model.Via == cluster.ViaSSH {
			h.StateDir = model.StateDir
		}
		return h
	}
	direct, entry := at(address, given.Port), c.Entry(address)
	if describesOtherCluster(c, model) {
		return []cluster.Host{inherit(c, model, direct)}
	}
	for _, name := range slices.Compact(slices.Concat(names, entry.Aliases)) {
		route, err := c.Resolve(name, nil, "")
		if err != nil || !c.Entry(name).Exists {
			continue
		}
		if routes = append(routes, at(name, 0)); route.Address.Host == address {
			return routes
		}
	}
	if !entry.Exists {
		direct = inherit(c, model, direct)
	}
	return append(routes, direct)
}

// describesOtherCluster reports whether the entry for model's own name leads to another machine.
// A rehearsal may have production's host names, and must not follow their entries.
func describesOtherCluster(c sshconfig.Config, model cluster.Host) bool {
	used, usedErr := c.Resolve(model.Address, model.Jump, "")
	named, namedErr := c.Resolve(model.Name, model.Jump, "")
	return usedErr == nil && namedErr == nil && c.Entry(model.Name).Exists &&
		!slices.EqualFunc(append(used.Jump, used.Address), append(named.Jump, named.Address), sameServer)
}

func sameServer(a, b sshconfig.Endpoint) bool { return a.HostPort() == b.HostPort() }

// inherit returns h with the settings that the SSH configuration has for model but not for h.
func inherit(c sshconfig.Config, model, h cluster.Host) cluster.Host {
	want, wantErr := c.Resolve(model.Address, model.Jump, "")
	got, gotErr := c.Resolve(h.Address, h.Jump, "")
	if wantErr != nil || gotErr != nil {
		return h // model is the local host, or connecting will report the error
	}
	a, _ := cluster.ParseSSHAddress(h.Address)
	if got.Address.User != want.Address.User {
		a.User = want.Address.User
	}
	if got.Address.Port != want.Address.Port {
		a.Port = want.Address.Port
	}
	h.Address = sshconfig.Format(a)
	if !slices.EqualFunc(got.Jump, want.Jump, sameServer) {
		alias, _ := cluster.ParseSSHAddress(model.Address)
		h.Jump = c.Entry(alias.Host).Jump
	}
	if h.KnownHosts == "" && got.Address.KnownHosts[0] != want.Address.KnownHosts[0] {
		h.KnownHosts = want.Address.KnownHosts[0]
	}
	if len(h.Identities) == 0 && !slices.Equal(got.Address.Identities, want.Address.Identities) {
		h.Identities = keyFiles(c, want)
	}
	return h
}

// keyFiles returns the private keys of all hops of a route, because a host's keys in salvor.yaml
// are also the only ones for its jump hosts.
func keyFiles(c sshconfig.Config, route sshconfig.Route) (files []string) {
	for _, hop := range append([]sshconfig.Endpoint{route.Address}, route.Jump...) {
		if len(hop.Identities) == 0 {
			hop.Identities = ssh.DefaultIdentities(c.Home)
		}
		for _, f := range hop.Identities {
			f, _ = filepath.Abs(strings.TrimSuffix(f, ".pub"))
			if _, err := os.Stat(f); err == nil && !slices.Contains(files, f) {
				files = append(files, f)
			}
		}
	}
	return files
}
