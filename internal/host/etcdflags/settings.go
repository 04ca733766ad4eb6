// Package etcdflags works out etcd's effective settings from its command line, its environment and
// its configuration file, and recognizes the command line of an etcd server.
package etcdflags

import (
	"cmp"
	"fmt"
	"maps"
	"net/url"
	"path/filepath"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/host/staticpod"
)

// Settings holds the values of etcd's flags by name, without dashes. Defaults are not filled in.
type Settings map[string]string

// etcd's defaults (server/embed/config.go, server/etcdmain/etcd.go).
const (
	defaultName       = "default"
	defaultPeerURLs   = "http://localhost:2380"
	defaultClientURLs = "http://localhost:2379"
)

// Read returns the effective settings, with etcd's precedence (etcdmain/config.go, parse): a
// configuration file replaces everything else. readFile reads that file, whose path is resolved
// against dir.
func Read(args, env []string, dir string, readFile func(string) ([]byte, error)) (Settings, error) {
	file := ConfigFile(args, env, dir)
	if file == "" {
		return FromCommand(args, env), nil
	}
	fields, err := ReadFields(file, readFile)
	if err != nil {
		return nil, err
	}
	// The keys are the flag names, except in the two TLS sections (embed.ConfigFromFile).
	s := Settings{}
	s.add("", fields)
	for prefix, section := range map[string]any{"": fields["client-transport-security"], "peer-": fields["peer-transport-security"]} {
		tls, _ := section.(map[string]any)
		s.add(prefix, tls)
	}
	return s, nil
}

// add copies the fields of a configuration file into s, except for nested sections.
func (s Settings) add(prefix string, fields map[string]any) {
	for name, value := range fields {
		if _, nested := value.(map[string]any); !nested && value != nil {
			s[prefix+name] = fmt.Sprint(value)
		}
	}
}

// FromCommand returns the settings in the arguments and the environment. Flags override variables.
func FromCommand(args, env []string) Settings {
	s := Settings{}
	for _, e := range env {
		if _, value, _ := strings.Cut(e, "="); cmdline.FlagOf(e) != "" && value != "" {
			s[cmdline.FlagOf(e)] = value
		}
	}
	maps.Copy(s, cmdline.Flags(args))
	return s
}

// ConfigFile returns the path of etcd's configuration file, resolved against dir, or "" if it has none.
func ConfigFile(args, env []string, dir string) string {
	return absolute(dir, cmp.Or(cmdline.Flags(args)["config-file"], cmdline.Lookup(env, "ETCD_CONFIG_FILE")))
}

// ReadFields reads and decodes etcd's configuration file.
func ReadFields(path string, readFile func(string) ([]byte, error)) (map[string]any, error) {
	b, err := readFile(path)
	if err != nil {
		return nil, i18n.Errorf("read etcd's configuration file: %w", err)
	}
	fields, err := staticpod.Fields(b)
	if err != nil {
		return nil, i18n.Errorf("read etcd's configuration file %s: %w", path, err)
	}
	return fields, nil
}

func absolute(dir, path string) string {
	if path == "" {
		return ""
	}
	if filepath.IsAbs(path) {
		return filepath.Clean(path)
	}
	return filepath.Join(dir, path)
}

// Path returns the value of a flag that names a file, resolved against dir, or "" if it is not set.
func (s Settings) Path(flag, dir string) string { return absolute(dir, s[flag]) }

// Name returns the member's name.
func (s Settings) Name() string { return cmp.Or(s["name"], defaultName) }

// DataDir returns the data dir of an etcd whose working directory is dir.
func (s Settings) DataDir(dir string) string {
	return absolute(dir, cmp.Or(s["data-dir"], s.Name()+".etcd"))
}

// WALDir returns the WAL directory, or "" if it is the default one inside the data dir.
func (s Settings) WALDir(dir string) string {
	w := absolute(dir, s["wal-dir"])
	if w == filepath.Join(s.DataDir(dir), "member", "wal") {
		return ""
	}
	return w
}

// ClientURLs returns the URLs at which the member can be reached. It prefers the advertised URLs,
// and falls back on the listen URLs. If a file sets only those, etcd advertises a default that it
// does not listen on.
func (s Settings) ClientURLs() []string {
	if u := URLs(s["advertise-client-urls"]); len(u) > 0 {
		return u
	}
	if u := URLs(s["listen-client-urls"]); len(u) > 0 {
		return u
	}
	return []string{defaultClientURLs}
}

// PeerURLs returns the advertised peer URLs.
func (s Settings) PeerURLs() []string {
	if u := URLs(s["initial-advertise-peer-urls"]); len(u) > 0 {
		return u
	}
	return []string{defaultPeerURLs}
}

// URLs splits a comma-separated list. It replaces wildcard addresses, which cannot be dialed,
// with loopback.
func URLs(list string) []string {
	var out []string
	for raw := range strings.SplitSeq(list, ",") {
		raw = strings.TrimSpace(raw)
		if raw == "" {
			continue
		}
		if u, err := url.Parse(raw); err == nil {
			switch u.Hostname() {
			case "0.0.0.0":
				u.Host = "127.0.0.1:" + u.Port()
			case "::":
				u.Host = "[::1]:" + u.Port()
			}
			raw = u.String()
		}
		out = append(out, raw)
	}
	return out
}

// InitialCluster parses --initial-cluster, a list of name=URL pairs. A name is repeated for each of
// its URLs.
func (s Settings) InitialCluster() (out []cluster.MemberEntry) {
	for part := range strings.SplitSeq(s["initial-cluster"], ",") {
		name, u, ok := strings.Cut(strings.TrimSpace(part), "=")
		if i := slices.IndexFunc(out, func(e cluster.MemberEntry) bool { return e.Name == name }); ok && i >= 0 {
			out[i].PeerURLs = append(out[i].PeerURLs, u)
		} else if ok {
			out = append(out, cluster.MemberEntry{Name: name, PeerURLs: []string{u}})
		}
	}
	return out
}
