package config

import (
	"cmp"
	"fmt"
	"net"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

func (v *validator) checkConnection(path []any, h cluster.Host) {
	switch h.Via {
	case cluster.ViaSSH:
		v.checkSSH(path, h)
		return
	case cluster.ViaLocal, cluster.ViaChild:
	case "":
		v.add(subPath(path, "via"), "is required: ssh for a remote host, local for this process, or child for a local child process")
	default:
		v.add(subPath(path, "via"), "unknown value %q: use ssh, local or child", h.Via)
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
			v.add(subPath(path, f.name), "is only valid with via: ssh")
		}
	}
}

func (v *validator) checkSSH(path []any, h cluster.Host) {
	if h.Address == "" {
		v.add(subPath(path, "address"), "is required: [user@]host[:port] of the host's SSH server")
	} else {
		v.checkSSHAddress(subPath(path, "address"), h.Address)
	}
	for i, a := range h.Jump {
		v.checkSSHAddress(subPath(path, "jump", i), a)
	}
	for i, f := range h.Identities {
		v.checkCoordinatorPath(subPath(path, "identities", i), f)
	}
	v.checkOptionalCoordinatorPath(subPath(path, "knownHosts"), h.KnownHosts)
}

// checkAgent checks the address of a host's agent, if it has one.
func (v *validator) checkAgent(path []any, address string, earlier []cluster.Host) {
	if address == "" {
		return
	}
	host, port, _ := net.SplitHostPort(address) // both are empty after an error
	number, err := strconv.ParseUint(port, 10, 16)
	if err != nil || number == 0 || host == "" || strings.ContainsAny(host, "@/ \t\n") || net.ParseIP(host).IsUnspecified() {
		v.add(path, "%q must be the HOST:PORT at which the other nodes reach this one, such as 10.0.0.11:9380", address)
	}
	if i := slices.IndexFunc(earlier, func(h cluster.Host) bool { return h.Agent == address }); i >= 0 {
		v.add(path, "host %s already has the agent address %q", earlier[i].Name, address)
	}
}

func (v *validator) checkSSHAddress(path []any, value string) {
	if _, err := cluster.ParseSSHAddress(value); err != nil {
		v.add(path, "%s", err)
	}
}

func (v *validator) checkOptionalCoordinatorPath(path []any, value string) {
	if value != "" {
		v.checkCoordinatorPath(path, value)
	}
}

// checkCoordinatorPath checks a path on the coordinator, which may start with ~/.
func (v *validator) checkCoordinatorPath(path []any, value string) {
	full := value
	if rest, ok := strings.CutPrefix(value, "~/"); ok {
		full = "/" + rest
	}
	switch {
	case strings.HasSuffix(value, ".pub"):
		v.add(path, "%q is a public key: specify the private key instead", value)
	case !filepath.IsAbs(full):
		v.add(path, "%q must be an absolute path, or begin with ~/", value)
	default:
		v.checkAbsolute(path, full)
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
