package config

import (
	"cmp"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// connection checks how a host is reached.
func (j *validator) connection(path []any, h cluster.Host) {
	switch h.Via {
	case cluster.ViaSSH:
		j.ssh(path, h)
		return
	case cluster.ViaLocal, cluster.ViaChild:
	case "":
		j.add(at(path, "via"), "is required: ssh for a remote host, local for this process, or child for a local child process")
	default:
		j.add(at(path, "via"), "unknown value %q: use ssh, local or child", h.Via)
		return
	}
	for _, f := range []struct {
		name string
		set  bool
	}{
		{"address", h.Address != ""}, {"jump", len(h.Jump) > 0}, {"identities", len(h.Identities) > 0},
		{"knownHosts", h.KnownHosts != ""}, {"sudo", h.Sudo},
	} {
		if f.set {
			j.add(at(path, f.name), "is only valid with via: ssh")
		}
	}
}

func (j *validator) ssh(path []any, h cluster.Host) {
	if h.Address == "" {
		j.add(at(path, "address"), "is required: [user@]host[:port] of the host's SSH server")
	} else {
		j.address(at(path, "address"), h.Address)
	}
	for i, a := range h.Jump {
		j.address(at(path, "jump", i), a)
	}
	for i, f := range h.Identities {
		j.coordinatorPath(at(path, "identities", i), f)
	}
	if h.KnownHosts != "" {
		j.coordinatorPath(at(path, "knownHosts"), h.KnownHosts)
	}
}

func (j *validator) address(path []any, value string) {
	if _, err := cluster.ParseSSHAddress(value); err != nil {
		j.add(path, "%s", err)
	}
}

// coordinatorPath checks a path on the coordinator, which may start with ~/.
func (j *validator) coordinatorPath(path []any, value string) {
	full := value
	if rest, ok := strings.CutPrefix(value, "~/"); ok {
		full = "/" + rest
	}
	switch {
	case strings.HasSuffix(value, ".pub"):
		j.add(path, "%q is a public key: specify the private key instead", value)
	case !filepath.IsAbs(full):
		j.add(path, "%q must be an absolute path, or begin with ~/", value)
	default:
		j.absolute(path, full)
	}
}

// machineOf returns a key that is equal for hosts that share a file system, as far as the
// configuration shows.
func machineOf(h cluster.Host) string {
	if h.Via != cluster.ViaSSH {
		return ""
	}
	a, err := cluster.ParseSSHAddress(h.Address)
	if err != nil {
		return h.Name + ":"
	}
	return fmt.Sprintf("%s %s:%d:", strings.Join(h.Jump, " "), a.Host, cmp.Or(a.Port, 22))
}
