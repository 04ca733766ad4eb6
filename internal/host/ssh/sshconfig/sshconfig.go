// Package sshconfig resolves the SSH settings of a host from OpenSSH's client configuration, as
// ssh_config(5) defines it. It reads only the settings that say where and how to log in, so no file
// can turn host key checking off. It asks the system's ssh about conditions that it cannot evaluate.
// A setting that it cannot use is only reported.
package sshconfig

import (
	"cmp"
	"net"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// Variable is the environment variable that replaces the configuration files with one file, or
// with none, as "ssh -F" does.
const Variable = "SALVOR_SSH_CONFIG"

// Config locates the configuration. The files are read on every call to Resolve.
type Config struct {
	// Home is the directory that "~" stands for.
	Home string
	// User and System are the configuration files, in order of precedence. Either may be empty.
	User, System string
	// Required makes an unusable User file an error, because the user named it.
	Required bool
}

// Default returns the configuration that ssh would use, unless Variable is set.
func Default() Config {
	home := cmp.Or(os.Getenv("HOME"), localUser().HomeDir, "/")
	switch file := os.Getenv(Variable); file {
	case "":
		return Config{Home: home, User: filepath.Join(home, ".ssh", "config"), System: "/etc/ssh/ssh_config"}
	case "none", os.DevNull:
		return Config{Home: home}
	default:
		return Config{Home: home, User: file, Required: true}
	}
}

// ExpandHome replaces a leading "~/" with the home directory.
func (c Config) ExpandHome(path string) string {
	if rest, ok := strings.CutPrefix(path, "~/"); ok {
		return filepath.Join(c.Home, rest)
	}
	return path
}

func localUser() user.User {
	if u, err := user.Current(); err == nil {
		return *u
	}
	return user.User{Username: os.Getenv("USER")}
}

// Endpoint is an SSH server, and how to log in to it.
type Endpoint struct {
	User, Host string
	Port       int
	// HostKeyAlias, if set, replaces the host and port in known_hosts files.
	HostKeyAlias string
	// KnownHosts are the user's known_hosts files, followed by the system's.
	KnownHosts []string
	// Identities are key files. With IdentitiesOnly, the agent's other keys are not offered.
	Identities     []string
	IdentitiesOnly bool
	// ProxyCommand is a shell command whose input and output replace the TCP connection.
	ProxyCommand string
	// Literal is set if there is a ProxyCommand, but Host was given as an IP address or a domain name,
	// which may also work without it.
	Literal bool
	// FromProxyJump is set for a jump host that only the configuration files name.
	FromProxyJump bool
}

// HostPort returns host:port.
func (e Endpoint) HostPort() string { return net.JoinHostPort(e.Host, strconv.Itoa(e.Port)) }

// Route is the way to a host.
type Route struct {
	// Jump lists the jump hosts, in order.
	Jump    []Endpoint
	Address Endpoint
	// OpenSSH holds the arguments with which the system's ssh takes this route. It is nil unless a hop
	// has a setting that only that program supports.
	OpenSSH []string
	// Ignored explains each setting that may apply to these hosts but was not used.
	Ignored []i18n.Text
}

// WithIgnored adds the ignored settings to an error that they may have caused.
func (r Route) WithIgnored(err error) error {
	if len(r.Ignored) == 0 {
		return err
	}
	return i18n.Errorf("%w (ignored in the SSH configuration: %s)", err, i18n.Join(r.Ignored, "; "))
}

// Resolve returns the route to an address of the form [user@]host[:port]. A user or port in the
// address, and any jump hosts, take precedence over the files. The user defaults to defaultUser, and
// then to the local user. Resolve fails only if an argument is not an address, or a required file is unusable.
func (c Config) Resolve(address string, jump []string, defaultUser string) (Route, error) {
	if c.Required {
		if _, err := parseSettings(c.User); err != nil {
			return Route{}, i18n.WithHint(i18n.Errorf("read the SSH configuration: %w", err), "correct or unset %s", Variable)
		}
	}
	hops, err := parseAddresses(append(slices.Clone(jump), address))
	if err != nil {
		return Route{}, err
	}
	r := resolver{Config: c}
	all := r.resolveChain(hops, defaultUser, nil)
	route := Route{Jump: all[:len(all)-1], Address: all[len(all)-1], Ignored: r.ignored}
	if r.needsOpenSSH {
		route.OpenSSH, err = c.openSSHArgs(hops[len(hops)-1])
		if err == nil && len(jump) > 0 {
			route.OpenSSH = append([]string{"-J", strings.Join(jump, ",")}, route.OpenSSH...)
		}
	}
	return route, nil
}

func parseAddresses(list []string) (all []cluster.SSHAddress, err error) {
	for _, text := range list {
		a, err := cluster.ParseSSHAddress(text)
		if err != nil {
			return nil, err
		}
		all = append(all, a)
	}
	return all, nil
}

type resolver struct {
	Config
	ignored      []i18n.Text
	needsOpenSSH bool
}

// ignore records that a setting was not used. Several hops can share the setting.
func (r *resolver) ignore(s setting, why error) {
	text := i18n.Textf("%s: %v", s.source, why)
	if !slices.ContainsFunc(r.ignored, func(t i18n.Text) bool { return t.String() == text.String() }) {
		r.ignored = append(r.ignored, text)
	}
}

// resolveChain resolves hops, each of which is reached through the one before it. As in ssh, only the
// first can have jump hosts of its own. destinations are the hosts that are reached through the last hop.
func (r *resolver) resolveChain(hops []cluster.SSHAddress, defaultUser string, destinations []string) []Endpoint {
	last, before := hops[len(hops)-1], hops[:len(hops)-1]
	destinations = append(slices.Clone(destinations), last.Host)
	h := r.lookUp(last)
	e := h.endpoint(last, defaultUser)
	if len(before) > 0 {
		return append(r.resolveChain(before, "", destinations), e)
	}
	if e.ProxyCommand = h.proxyCommand(); e.ProxyCommand != "" {
		e.Literal = e.Host == last.Host && strings.ContainsAny(e.Host, ".:")
	}
	proxies := h.jumpHosts(destinations)
	if len(proxies) == 0 {
		return []Endpoint{e}
	}
	jump := r.resolveChain(proxies, "", destinations)
	for i := range jump {
		jump[i].FromProxyJump = true
	}
	return append(jump, e)
}
