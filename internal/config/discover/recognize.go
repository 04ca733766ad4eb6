package discover

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cmdline"
)

// notServers returns the binaries whose command lines may contain etcd's flags although they are
// not etcd, such as clients and launchers.
func notServers() []string {
	return []string{
		"etcdctl", "etcdutl", "sudo", "su", "doas", "env", "nohup", "setsid", "timeout", "strace", "runuser", "setpriv", "nice", "ionice",
		"sh", "bash", "dash", "zsh", "systemd-run", "docker", "podman", "nerdctl", "ctr", "crictl", "kubectl", "ssh", "go", "dlv", "gdb",
		"tmux", "tmux: server", "screen", "vi", "vim", "less", "grep", "watch",
	}
}

// serverFlags returns flags that are typical of the etcd server.
func serverFlags() []string {
	return []string{
		"listen-peer-urls", "initial-advertise-peer-urls", "initial-cluster", "initial-cluster-state", "advertise-client-urls",
		"listen-client-urls", "name", "initial-cluster-token", "wal-dir",
	}
}

// confidence is how certain it is that a command line belongs to an etcd server.
type confidence int

const (
	notEtcd confidence = iota
	// maybeEtcd is a binary with another name but etcd's flags. It may embed etcd, which its open files
	// can confirm.
	maybeEtcd
	surelyEtcd
)

func recognize(argv []string, exe string) confidence {
	if len(argv) == 0 || slices.Contains(notServers(), filepath.Base(argv[0])) {
		return notEtcd
	}
	if cmdline.IsEtcd(argv[0]) || exe != "" && cmdline.IsEtcd(exe) {
		if len(argv) > 1 && slices.Contains([]string{"gateway", "grpc-proxy", "--version", "-version", "--help", "-h"}, argv[1]) {
			return notEtcd
		}
		return surelyEtcd
	}
	flags := fromFlags(argv[1:])
	if _, ok := flags["config-file"]; ok {
		return maybeEtcd
	}
	_, data := flags["data-dir"]
	for _, f := range serverFlags() {
		if _, ok := flags[f]; ok && data {
			return maybeEtcd
		}
	}
	return notEtcd
}

// looksLikeEtcd reports whether the settings from a configuration file are etcd's. Many other
// binaries have a --config-file flag too.
func (s settings) looksLikeEtcd() bool {
	n := 0
	for _, f := range append(serverFlags(), "data-dir") {
		if _, ok := s[f]; ok {
			n++
		}
	}
	return n >= 2
}

// isSecret reports whether an environment variable or a flag may contain a secret. etcd's only
// secrets are for the discovery service, which is used only to bootstrap a cluster.
func isSecret(name, value string) bool {
	name = strings.ToUpper(strings.ReplaceAll(name, "-", "_"))
	for _, mark := range []string{"PASSWORD", "PASSWD", "PASSPHRASE", "SECRET", "CREDENTIAL", "DISCOVERY_USER", "DISCOVERY_TOKEN", "API_KEY"} {
		if strings.Contains(name, mark) {
			return true
		}
	}
	return regexp.MustCompile(`://[^/@,]*:[^/@,]*@`).MatchString(value)
}

// neededEnv keeps etcd's own variables and a few for the Go runtime, certificates and the time
// zone. Nothing else is written to the configuration. left names the secret or dangerous variables
// that were dropped.
func neededEnv(env []string) (kept, left []string) {
	for _, e := range env {
		name, value, ok := strings.Cut(e, "=")
		switch {
		case !ok || value == "":
		case !strings.HasPrefix(name, envPrefix) && !slices.Contains([]string{"GOGC", "GOMEMLIMIT", "GOMAXPROCS", "GODEBUG", "SSL_CERT_FILE", "SSL_CERT_DIR", "TZ"}, name):
		case isSecret(name, value), name == "ETCD_FORCE_NEW_CLUSTER":
			left = append(left, name)
		default:
			kept = append(kept, e)
		}
	}
	slices.Sort(kept)
	return kept, left
}

// safeCommand removes secret flags with their values, and --force-new-cluster.
func safeCommand(argv []string) (kept, left []string) {
	for i := 0; i < len(argv); i++ {
		a := argv[i]
		name, value, has := strings.Cut(strings.TrimPrefix(strings.TrimPrefix(a, "-"), "-"), "=")
		flag := i > 0 && strings.HasPrefix(a, "-")
		separate := flag && !has && i+1 < len(argv) && !strings.HasPrefix(argv[i+1], "-")
		if separate {
			value = argv[i+1]
		}
		switch {
		case flag && name == "force-new-cluster":
			left = append(left, "--"+name)
		case flag && isSecret(name, value):
			left = append(left, "--"+name)
			if separate {
				i++
			}
		default:
			kept = append(kept, a)
		}
	}
	return kept, left
}
