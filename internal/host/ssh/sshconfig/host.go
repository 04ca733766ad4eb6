package sshconfig

import (
	"cmp"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// The keywords that Salvor reads.
const (
	hostName         = "hostname"
	userName         = "user"
	port             = "port"
	identityFile     = "identityfile"
	identitiesOnly   = "identitiesonly"
	hostKeyAlias     = "hostkeyalias"
	userKnownHosts   = "userknownhostsfile"
	globalKnownHosts = "globalknownhostsfile"
	proxyJump        = "proxyjump"
	proxyCommand     = "proxycommand"
)

// setting is one line of a configuration file. The zero value means that the keyword is not set.
type setting struct {
	source  string // FILE:LINE
	keyword string // in lower case
	args    []string
	text    string // the arguments as written
}

func (s setting) value() string { return strings.Join(s.args, " ") }

// host holds the settings that apply to one host name.
type host struct {
	*resolver
	alias string
	// first has the first setting of each keyword, which is the one that counts. ProxyCommand is
	// stored as ProxyJump, because each overrides the other.
	first      map[string]setting
	identities []setting
	tokens     map[string]string // the values of "%h" and so on
	// hasEntry is set if a Host block other than "Host *" has a setting for the alias.
	hasEntry bool
	// otherNames are the patterns of the Host blocks whose HostName is the alias.
	otherNames []string
	// undecided are the lines that affect the host, but that only ssh can evaluate.
	undecided []setting
}

// proxyCommand returns the ProxyCommand with its tokens replaced, or "". Variables are left to the shell.
func (h *host) proxyCommand() string {
	s := h.first[proxyJump]
	if s.keyword != proxyCommand || s.value() == "none" {
		return ""
	}
	return token.ReplaceAllStringFunc(s.text, func(name string) string { return cmp.Or(h.tokens[name], name) })
}

// realName returns the host name to connect to: HostName if it is set, and otherwise the alias.
func (h *host) realName() string {
	name := strings.NewReplacer("%%", "%", "%h", h.alias).Replace(h.first[hostName].value())
	return cmp.Or(strings.ToLower(name), h.alias)
}

// endpoint combines an address with the settings, and defines the tokens.
func (h *host) endpoint(a cluster.SSHAddress, defaultUser string) Endpoint {
	configuredPort, err := strconv.ParseUint(cmp.Or(h.first[port].value(), "22"), 10, 16)
	if err != nil {
		configuredPort = 0
		h.ignore(h.first[port], i18n.Errorf("the port is not a number from 1 to 65535"))
	}
	local := localUser()
	e := Endpoint{
		User: cmp.Or(a.User, h.first[userName].value(), defaultUser, local.Username),
		Host: h.realName(), Port: cmp.Or(a.Port, int(configuredPort), 22),
		HostKeyAlias:   strings.ToLower(h.first[hostKeyAlias].value()),
		IdentitiesOnly: slices.Contains([]string{"yes", "true"}, strings.ToLower(h.first[identitiesOnly].value())),
	}
	machine, _ := os.Hostname()
	short, _, _ := strings.Cut(machine, ".")
	h.tokens = map[string]string{"%%": "%", "%d": h.Home, "%h": e.Host, "%i": local.Uid, "%k": cmp.Or(e.HostKeyAlias, h.alias),
		"%L": short, "%l": machine, "%n": h.alias, "%p": strconv.Itoa(e.Port), "%r": e.User, "%u": local.Username}
	for _, s := range h.identities {
		e.Identities = append(e.Identities, h.files(s)...)
	}
	// A user's file is needed to add keys to. Configurations that have none also turn checking off,
	// which Salvor never does.
	e.KnownHosts = h.files(h.first[userKnownHosts])
	if len(e.KnownHosts) == 0 {
		e.KnownHosts = []string{h.ExpandHome("~/.ssh/known_hosts")}
		if s := h.first[userKnownHosts]; s.args != nil {
			h.ignore(s, i18n.Errorf("host keys are always checked, so %s is used", e.KnownHosts[0]))
		}
	}
	global := h.first[globalKnownHosts]
	if global.args == nil {
		global.args = []string{"/etc/ssh/ssh_known_hosts"}
	}
	e.KnownHosts = append(e.KnownHosts, h.files(global)...)
	return e
}

// files returns the paths that a setting lists, without "none" and /dev/null.
func (h *host) files(s setting) (paths []string) {
	for _, arg := range h.expand(s) {
		if arg != "none" && arg != os.DevNull {
			paths = append(paths, h.ExpandHome(arg))
		}
	}
	return paths
}

var token = regexp.MustCompile(`%.|\$\{\w+\}`)

// expand returns a setting's arguments with tokens and environment variables replaced. It omits an
// argument if one of them is not defined.
func (h *host) expand(s setting) (args []string) {
	for _, arg := range s.args {
		complete := true
		arg = token.ReplaceAllStringFunc(arg, func(name string) string {
			value, defined := h.tokens[name]
			if name[0] == '$' {
				value, defined = os.LookupEnv(strings.Trim(name, "${}"))
			}
			if !defined {
				complete = false
				h.ignore(s, i18n.Errorf("cannot expand %s", name))
			}
			return value
		})
		if complete {
			args = append(args, arg)
		}
	}
	return args
}

// maxHops ends a loop in which a token gives every jump host a new name.
const maxHops = 8

// jumpHosts returns the hosts in ProxyJump. destinations are the hosts that they lead to, and
// meeting one of those again is a loop. An invalid setting is ignored.
func (h *host) jumpHosts(destinations []string) []cluster.SSHAddress {
	s := h.first[proxyJump]
	if s.keyword != proxyJump || s.value() == "none" {
		return nil
	}
	hops, err := parseAddresses(strings.Split(strings.ReplaceAll(strings.Join(h.expand(s), " "), "ssh://", ""), ","))
	if slices.ContainsFunc(hops, func(a cluster.SSHAddress) bool { return slices.Contains(destinations, a.Host) }) || len(destinations) > maxHops {
		err = i18n.Errorf("ProxyJump forms a loop at %s", h.alias)
	}
	if err != nil {
		h.ignore(s, err)
		return nil
	}
	return hops
}
