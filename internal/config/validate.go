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
	for _, p := range problems(cfg) {
		all = append(all, p)
	}
	return errors.Join(all...)
}

// validator collects the problems in a configuration.
type validator struct {
	cfg      cluster.Config
	problems []problem
}

func (j *validator) add(path []any, format string, args ...any) {
	p := problem{path: path, text: i18n.Textf(format, args...)}
	if !slices.ContainsFunc(j.problems, func(o problem) bool { return o.Error() == p.Error() }) {
		j.problems = append(j.problems, p)
	}
}

func problems(cfg cluster.Config) []problem {
	j := &validator{cfg: cfg}
	if strings.TrimSpace(cfg.Cluster) == "" {
		j.add([]any{"cluster"}, "a name is required; it is shown in reports")
	}
	j.identity()
	j.hosts()
	j.members()
	j.client()
	j.kubernetes()
	for i, s := range cfg.Snapshots {
		j.place([]any{"snapshots", i}, s.Host, s.Path)
	}
	for i, w := range cfg.Witnesses {
		j.place([]any{"witnesses", i}, w.Host, w.Path)
	}
	if cfg.Objectives.RTO < 0 {
		j.add([]any{"objectives", "rto"}, "must not be negative")
	}
	if cfg.Objectives.RPO < 0 {
		j.add([]any{"objectives", "rpo"}, "must not be negative")
	}
	j.vault()
	j.backup()
	j.watch()
	j.standby()
	j.unattended()
	j.hooks()
	j.applications()
	return j.problems
}

func (j *validator) hosts() {
	if len(j.cfg.Hosts) == 0 {
		j.add([]any{"hosts"}, "at least one host is required")
	}
	names, states := map[string]int{}, map[string]string{}
	for i, h := range j.cfg.Hosts {
		path := []any{"hosts", i}
		j.name(at(path, "name"), "host", h.Name, names, i)
		j.connection(path, h)
		if h.StateDir != "" {
			j.absolute(at(path, "stateDir"), h.StateDir)
		}
		// All local and child hosts share one file system.
		state := machineOf(h) + filepath.Clean(h.StatePath())
		if other, taken := states[state]; taken {
			j.add(at(path, "stateDir"), "host %s already uses %s for its lock and cases: hosts that share a file system need separate state directories", other, filepath.Clean(h.StatePath()))
		}
		states[state] = h.Name
	}
}

// name checks a name that is used in file names and in etcd's name=URL lists. what is the singular
// of the list that the name is in.
func (j *validator) name(path []any, what, name string, seen map[string]int, i int) {
	switch {
	case name == "":
		j.add(path, "a name is required")
		return
	case name == "." || name == ".." || strings.ContainsAny(name, "/=, \t\n\"'\x00"):
		j.add(path, "invalid name %q: it must not be . or .., or contain /, =, commas, quotes or spaces", name)
	}
	if first, twice := seen[name]; twice {
		j.add(path, "duplicate name %q: already used by %ss[%d]", name, what, first)
		return
	}
	seen[name] = i
}

// absolute checks that a path is absolute and clean. If not, it adds a problem and returns false.
func (j *validator) absolute(path []any, value string) bool {
	switch {
	case value == "":
		j.add(path, "a path is required")
	case !filepath.IsAbs(value):
		j.add(path, "%q must be an absolute path", value)
	case strings.ContainsRune(value, 0):
		j.add(path, "%q contains a zero byte", value)
	case !nonUTF8Problem(value).IsZero():
		j.add(path, "%s", nonUTF8Problem(value))
	case value != filepath.Clean(value):
		j.add(path, "write %q as %q: Salvor derives other paths by appending to it", value, filepath.Clean(value))
	default:
		return true
	}
	return false
}

func (j *validator) place(path []any, host, file string) {
	j.hostExists(path, host)
	j.absolute(at(path, "path"), file)
}

func (j *validator) hostExists(path []any, host string) {
	if host == "" {
		j.add(at(path, "host"), "is required: the name of an entry in hosts")
		return
	}
	if _, ok := j.cfg.Host(host); !ok {
		var names []string
		for _, h := range j.cfg.Hosts {
			names = append(names, h.Name)
		}
		j.add(at(path, "host"), "unknown host %q (defined hosts: %s)", host, strings.Join(names, ", "))
	}
}

// client checks the default client TLS files and each host's overrides. A certificate and its key
// must be set together, and a CA is required if a member uses https.
func (j *validator) client() {
	https := slices.ContainsFunc(j.cfg.Members, func(m cluster.Member) bool {
		return slices.ContainsFunc(m.ClientURLs, UsesTLS)
	})
	for i, h := range j.cfg.Hosts {
		j.clientUser([]any{"hosts", i, "client"}, h.Client)
		if h.Client.Files() != (cluster.TLS{}) {
			j.clientFiles([]any{"hosts", i, "client"}, h.Client, https)
		}
	}
	j.clientUser([]any{"client"}, j.cfg.Client)
	if j.cfg.Client.Files() != (cluster.TLS{}) {
		j.clientFiles([]any{"client"}, j.cfg.Client, https)
	} else if https && slices.ContainsFunc(j.cfg.Members, func(m cluster.Member) bool {
		h, ok := j.cfg.Host(m.Host)
		return !ok || h.Client.Files() == (cluster.TLS{})
	}) {
		j.add([]any{"client"}, "the members use https, so ca, cert and key are required")
	}
}

// clientUser checks that user and passwordFile are set together.
func (j *validator) clientUser(path []any, c cluster.TLS) {
	if (c.User == "") != (c.PasswordFile == "") {
		j.add(path, "user and passwordFile must be set together")
	}
	if c.PasswordFile != "" {
		j.absolute(append(slices.Clone(path), "passwordFile"), c.PasswordFile)
	}
}

func (j *validator) clientFiles(path []any, c cluster.TLS, https bool) {
	for _, f := range []struct{ name, value string }{{"ca", c.CA}, {"cert", c.Cert}, {"key", c.Key}} {
		if f.value != "" {
			j.absolute(append(slices.Clone(path), f.name), f.value)
		}
	}
	switch {
	case (c.Cert == "") != (c.Key == ""):
		j.add(path, "cert and key must be set together")
	case c.CA == "":
		j.add(append(slices.Clone(path), "ca"), "is required: the CA that signed the members' certificates")
	case !https && len(j.cfg.Members) > 0:
		j.add(path, "no member has an https client URL: remove the certificates, or correct the URLs")
	}
}

// UsesTLS reports whether a member's URL requires TLS.
func UsesTLS(url string) bool {
	return strings.HasPrefix(url, "https://") || strings.HasPrefix(url, "unixs://")
}
