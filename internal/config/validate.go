package config

import (
	"errors"
	"path/filepath"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// Validate checks a configuration without reading any file that it refers to. The error lists every
// problem with the path of its field. Load also adds the file and line.
func Validate(cfg cluster.Config) error {
	var all []error
	for _, p := range findProblems(cfg) {
		all = append(all, p)
	}
	return errors.Join(all...)
}

type validator struct {
	cfg      cluster.Config
	problems []problem
}

// add records a problem with the field at path, unless the same problem is recorded already.
func (v *validator) add(path []any, format string, args ...any) {
	p := problem{path: path, text: i18n.Textf(format, args...)}
	if !slices.ContainsFunc(v.problems, func(o problem) bool { return o.Error() == p.Error() }) {
		v.problems = append(v.problems, p)
	}
}

func findProblems(cfg cluster.Config) []problem {
	j := &validator{cfg: cfg}
	if strings.TrimSpace(cfg.Cluster) == "" {
		j.add([]any{"cluster"}, "a name is required; it is shown in reports")
	}
	j.checkIdentity()
	if cfg.Managed != nil {
		j.checkManaged()
	} else {
		j.checkHosts()
		j.checkMembers()
		j.checkClient()
		j.checkKubernetes()
		j.checkDistributions()
	}
	for i, s := range cfg.Snapshots {
		j.checkFileOnHost([]any{"snapshots", i}, s.Host, s.Path)
	}
	for i, w := range cfg.Witnesses {
		j.checkFileOnHost([]any{"witnesses", i}, w.Host, w.Path)
	}
	if cfg.Objectives.RTO < 0 {
		j.add([]any{"objectives", "rto"}, "must not be negative")
	}
	if cfg.Objectives.RPO < 0 {
		j.add([]any{"objectives", "rpo"}, "must not be negative")
	}
	j.checkVault()
	j.checkBackup()
	j.checkWatchAndContacts()
	j.checkStandbyAndBalancer()
	j.checkUnattended()
	j.checkHooks()
	j.checkApplications()
	return j.problems
}

func (v *validator) checkHosts() {
	if len(v.cfg.Hosts) == 0 {
		v.add([]any{"hosts"}, "at least one host is required")
	}
	names, hostByStateDir := map[string]int{}, map[string]string{}
	for i, h := range v.cfg.Hosts {
		path := []any{"hosts", i}
		v.checkName(subPath(path, "name"), "host", h.Name, names, i)
		v.checkConnection(path, h)
		v.checkAgent(subPath(path, "agent"), h.Agent, v.cfg.Hosts[:i])
		v.checkOptionalPath(subPath(path, "stateDir"), h.StateDir)
		// All local and child hosts share one file system.
		state := machineOf(h) + filepath.Clean(h.StatePath())
		if other, taken := hostByStateDir[state]; taken {
			v.add(subPath(path, "stateDir"), "host %s already uses %s for its lock and cases: hosts that share a file system need separate state directories", other, filepath.Clean(h.StatePath()))
		}
		hostByStateDir[state] = h.Name
	}
}

// checkName checks a name that is used in file names and in etcd's name=URL lists. what is the kind of
// entry, such as "host", and index is its place in its list. seen maps the earlier names to their indices.
func (v *validator) checkName(path []any, what, name string, seen map[string]int, index int) {
	switch {
	case name == "":
		v.add(path, "a name is required")
		return
	case name == "." || name == ".." || strings.ContainsAny(name, "/=, \t\n\"'\x00"):
		v.add(path, "invalid name %q: it must not be . or .., or contain /, =, commas, quotes or spaces", name)
	}
	if first, twice := seen[name]; twice {
		v.add(path, "duplicate name %q: already used by %ss[%d]", name, what, first)
		return
	}
	seen[name] = index
}

// checkAbsolute checks that a path is absolute and clean. If not, it adds a problem and returns false.
func (v *validator) checkAbsolute(path []any, value string) bool {
	switch {
	case value == "":
		v.add(path, "a path is required")
	case !filepath.IsAbs(value):
		v.add(path, "%q must be an absolute path", value)
	case strings.ContainsRune(value, 0):
		v.add(path, "%q contains a zero byte", value)
	case !nonUTF8Problem(value).IsZero():
		v.add(path, "%s", nonUTF8Problem(value))
	case value != filepath.Clean(value):
		v.add(path, "write %q as %q: Salvor derives other paths by appending to it", value, filepath.Clean(value))
	default:
		return true
	}
	return false
}

func (v *validator) checkOptionalPath(path []any, value string) {
	if value != "" {
		v.checkAbsolute(path, value)
	}
}
func (v *validator) checkFileOnHost(path []any, host, file string) {
	v.checkHostExists(path, host)
	v.checkAbsolute(subPath(path, "path"), file)
}

func (v *validator) checkHostExists(path []any, host string) {
	if host == "" {
		v.add(subPath(path, "host"), "is required: the name of an entry in hosts")
		return
	}
	v.checkHostName(subPath(path, "host"), host)
}

func (v *validator) checkHostName(path []any, host string) {
	if _, ok := v.cfg.Host(host); !ok {
		var names []string
		for _, h := range v.cfg.Hosts {
			names = append(names, h.Name)
		}
		v.add(path, "unknown host %q (defined hosts: %s)", host, strings.Join(names, ", "))
	}
}

// checkClient checks the default client TLS files and each host's overrides. A certificate and its key
// must be set together, and a CA is required if a member uses https.
func (v *validator) checkClient() {
	https := slices.ContainsFunc(v.cfg.Members, func(m cluster.Member) bool {
		return slices.ContainsFunc(m.ClientURLs, UsesTLS)
	})
	for i, h := range v.cfg.Hosts {
		v.checkClientUser([]any{"hosts", i, "client"}, h.Client)
		if h.Client.Files() != (cluster.TLS{}) {
			v.checkClientFiles([]any{"hosts", i, "client"}, h.Client, https)
		}
	}
	v.checkClientUser([]any{"client"}, v.cfg.Client)
	needsDefault := slices.ContainsFunc(v.cfg.Members, func(m cluster.Member) bool {
		h, ok := v.cfg.Host(m.Host)
		return !ok || h.Client.Files() == (cluster.TLS{})
	})
	if v.cfg.Client.Files() != (cluster.TLS{}) {
		v.checkClientFiles([]any{"client"}, v.cfg.Client, https)
	} else if https && needsDefault {
		v.add([]any{"client"}, "the members use https, so ca, cert and key are required")
	}
}

func (v *validator) checkClientUser(path []any, c cluster.TLS) {
	if (c.User == "") != (c.PasswordFile == "") {
		v.add(path, "user and passwordFile must be set together")
	}
	v.checkOptionalPath(subPath(path, "passwordFile"), c.PasswordFile)
}

func (v *validator) checkClientFiles(path []any, c cluster.TLS, https bool) {
	v.checkOptionalPath(subPath(path, "ca"), c.CA)
	v.checkOptionalPath(subPath(path, "cert"), c.Cert)
	v.checkOptionalPath(subPath(path, "key"), c.Key)
	switch {
	case (c.Cert == "") != (c.Key == ""):
		v.add(path, "cert and key must be set together")
	case c.CA == "":
		v.add(subPath(path, "ca"), "is required: the CA that signed the members' certificates")
	case !https && len(v.cfg.Members) > 0:
		v.add(path, "no member has an https client URL: remove the certificates, or correct the URLs")
	}
}

// UsesTLS reports whether a member's URL requires TLS.
func UsesTLS(url string) bool {
	return strings.HasPrefix(url, "https://") || strings.HasPrefix(url, "unixs://")
}
