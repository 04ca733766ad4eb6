package sshconfig

import (
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// Entry is what the configuration says about one host name in particular.
type Entry struct {
	// Exists reports whether a Host block other than "Host *" has a setting for the name.
	Exists bool
	// Aliases are the names whose HostName is this name.
	Aliases []string
	// Jump lists the hosts in ProxyJump, as [user@]host[:port].
	Jump []string
}

// Entry looks up a host name or an IP address.
func (c Config) Entry(name string) Entry {
	// The name may come from a cluster's data, and ssh before 9.6 passes it to the shell of "Match exec".
	if _, err := cluster.ParseSSHAddress(name); err != nil {
		return Entry{}
	}
	h := (&resolver{Config: c}).lookUp(cluster.SSHAddress{Host: name})
	h.endpoint(cluster.SSHAddress{Host: name}, "") // defines the tokens for ProxyJump
	e := Entry{Exists: h.hasEntry}
	e.Aliases = slices.DeleteFunc(h.otherNames, func(p string) bool { return strings.ContainsAny(p, "*?!") })
	for _, hop := range h.jumpHosts([]string{name}) {
		e.Jump = append(e.Jump, Format(hop))
	}
	return e
}

// Format returns an address as [user@]host[:port].
func Format(a cluster.SSHAddress) string {
	text := a.Host
	if a.Port != 0 {
		text = net.JoinHostPort(a.Host, strconv.Itoa(a.Port))
	}
	if a.User != "" {
		text = a.User + "@" + text
	}
	return text
}
