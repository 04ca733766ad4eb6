package discover

import (
	"fmt"
	"net/url"
	"path/filepath"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/host/staticpod"
)

// settings holds the values of etcd's flags by name, without dashes. Defaults are not filled in.
type settings map[string]string

// etcd's defaults (server/embed/config.go, server/etcdmain/etcd.go).
const (
	defaultName       = "default"
	defaultPeerURLs   = "http://localhost:2380"
	defaultClientURLs = "http://localhost:2379"
)

// fromFlags parses the arguments of a command line.
func fromFlags(args []string) settings { return cmdline.Flags(args) }

// envPrefix is the prefix of etcd's environment variables.
const envPrefix = "ETCD_"

// envName returns etcd's environment variable for a flag (pkg/flags/flag.go, FlagToEnv).
func envName(flag string) string {
	return envPrefix + strings.ToUpper(strings.ReplaceAll(flag, "-", "_"))
}

// combine returns the effective settings, with etcd's precedence (etcdmain/config.go, parse). A
// configuration file replaces everything else. Without one, flags override the environment. read
// reads the configuration file, whose path is resolved against dir.
func combine(flags settings, env []string, dir string, read func(string) ([]byte, error)) (settings, error) {
	file := flags["config-file"]
	if file == "" {
		file = cmdline.Lookup(env, envName("config-file"))
	}
	if file != "" {
		b, err := read(absolute(dir, file))
		if err != nil {
			return nil, i18n.Errorf("read etcd's configuration: %w", err)
		}
		s, err := fromFile(b)
		if err != nil {
			return nil, i18n.Errorf("read etcd's configuration %s: %w", file, err)
		}
		return s, nil
	}
	s := settings{}
	for _, e := range env {
		if _, value, _ := strings.Cut(e, "="); cmdline.FlagOf(e) != "" && value != "" {
			s[cmdline.FlagOf(e)] = value
		}
	}
	for name, value := range flags {
		s[name] = value
	}
	return s, nil
}

// fromFile parses etcd's configuration file (embed.ConfigFromFile). Its keys are the flag names,
// except in the two nested TLS sections.
func fromFile(b []byte) (settings, error) {
	fields, err := staticpod.Fields(b)
	if err != nil {
		return nil, err
	}
	s := settings{}
	for name, value := range fields {
		block, nested := value.(map[string]any)
		switch {
		case nested && name == "client-transport-security":
			s.add("", block)
		case nested && name == "peer-transport-security":
			s.add("peer-", block)
		case nested || value == nil:
		default:
			s[name] = fmt.Sprint(value)
		}
	}
	return s, nil
}

func (s settings) add(prefix string, block map[string]any) {
	for name, value := range block {
		if value != nil {
			s[prefix+name] = fmt.Sprint(value)
		}
	}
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

func (s settings) name() string {
	if n := s["name"]; n != "" {
		return n
	}
	return defaultName
}

func (s settings) dataDir(dir string) string {
	if d := s["data-dir"]; d != "" {
		return absolute(dir, d)
	}
	return absolute(dir, s.name()+".etcd")
}

// walDir returns the WAL directory, or "" if it is the default one inside the data dir.
func (s settings) walDir(dir string) string {
	w := absolute(dir, s["wal-dir"])
	if w == filepath.Join(s.dataDir(dir), "member", "wal") {
		return ""
	}
	return w
}

// clientURLs returns the URLs at which the member can be reached. It prefers the advertised URLs,
// and falls back on the listen URLs. If a file sets only those, etcd advertises a default that it
// does not listen on.
func (s settings) clientURLs() []string {
	if u := urlList(s["advertise-client-urls"]); len(u) > 0 {
		return u
	}
	if u := urlList(s["listen-client-urls"]); len(u) > 0 {
		return u
	}
	return []string{defaultClientURLs}
}

func (s settings) peerURLs() []string {
	if u := urlList(s["initial-advertise-peer-urls"]); len(u) > 0 {
		return u
	}
	return []string{defaultPeerURLs}
}

// urlList splits a comma-separated list. It replaces wildcard addresses, which cannot be dialed,
// with loopback.
func urlList(list string) []string {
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

// peer is an entry in a member list.
type peer struct {
	name string
	urls []string
}

// initialCluster parses --initial-cluster, a list of name=URL pairs. A name is repeated for each of
// its URLs.
func (s settings) initialCluster() []peer {
	var out []peer
	for part := range strings.SplitSeq(s["initial-cluster"], ",") {
		name, u, ok := strings.Cut(strings.TrimSpace(part), "=")
		if !ok {
			continue
		}
		known := false
		for i := range out {
			if out[i].name == name {
				out[i].urls, known = append(out[i].urls, u), true
			}
		}
		if !known {
			out = append(out, peer{name: name, urls: []string{u}})
		}
	}
	return out
}
