package etcdflags

import (
	"path/filepath"
	"slices"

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

func serverFlags() []string {
	return []string{
		"listen-peer-urls", "initial-advertise-peer-urls", "initial-cluster", "initial-cluster-state", "advertise-client-urls",
		"listen-client-urls", "name", "initial-cluster-token", "wal-dir",
	}
}

// Confidence is how certain it is that a command line belongs to an etcd server.
type Confidence int

// The levels of Confidence.
const (
	NotEtcd Confidence = iota
	// MaybeEtcd is a binary with another name but etcd's flags. It may embed etcd, which its open files
	// can confirm.
	MaybeEtcd
	SurelyEtcd
)

// Recognize classifies a command line. exe is the path of the process's binary, or "" if it is unknown.
func Recognize(argv []string, exe string) Confidence {
	if len(argv) == 0 || slices.Contains(notServers(), filepath.Base(argv[0])) {
		return NotEtcd
	}
	if cmdline.IsEtcd(argv[0]) || exe != "" && cmdline.IsEtcd(exe) {
		if len(argv) > 1 && slices.Contains([]string{"gateway", "grpc-proxy", "--version", "-version", "--help", "-h"}, argv[1]) {
			return NotEtcd
		}
		return SurelyEtcd
	}
	flags := cmdline.Flags(argv[1:])
	if _, ok := flags["config-file"]; ok {
		return MaybeEtcd
	}
	_, hasDataDir := flags["data-dir"]
	for _, f := range serverFlags() {
		if _, ok := flags[f]; ok && hasDataDir {
			return MaybeEtcd
		}
	}
	return NotEtcd
}

// LooksLikeEtcd reports whether the settings from a configuration file are etcd's. Many other
// binaries have a --config-file flag too.
func (s Settings) LooksLikeEtcd() bool {
	n := 0
	for _, f := range append(serverFlags(), "data-dir") {
		if _, ok := s[f]; ok {
			n++
		}
	}
	return n >= 2
}

// IsServer reports whether a command that is not running would start an etcd server.
func IsServer(argv []string) bool {
	switch Recognize(argv, "") {
	case SurelyEtcd:
		return true
	case MaybeEtcd:
		// There are no open files to confirm it, so rely on flags that only etcd has.
		f := cmdline.Flags(argv[1:])
		_, hasPeerURLs := f["listen-peer-urls"]
		_, hasInitialCluster := f["initial-cluster"]
		return hasPeerURLs || hasInitialCluster
	}
	return false
}
