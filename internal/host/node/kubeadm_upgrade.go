package node

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/host/proc"
)

const (
	// KubeadmTemp is where kubeadm keeps the files that an upgrade replaces.
	KubeadmTemp = "/etc/kubernetes/tmp/"
	// KubeadmManifestBackups is the prefix of the directory that each upgrade creates first. The local time follows it.
	KubeadmManifestBackups = KubeadmTemp + "kubeadm-backup-manifests-"
)

// LastUpgrade returns when kubeadm last replaced a manifest on this host, or the zero time.
func LastUpgrade() (last time.Time) {
	dirs, _ := filepath.Glob(KubeadmManifestBackups + "*") // the pattern is valid
	for _, dir := range dirs {
		if info, err := os.Stat(dir); err == nil && info.ModTime().After(last) {
			last = info.ModTime().UTC()
		}
	}
	return last
}

// IsKubeadmUpgrade reports whether a command line is an upgrade that changes the node.
func IsKubeadmUpgrade(command []string) bool {
	if len(command) == 0 || !strings.HasPrefix(filepath.Base(command[0]), "kubeadm") {
		return false
	}
	has := func(words ...string) bool {
		return slices.ContainsFunc(command[1:], func(arg string) bool { return slices.Contains(words, arg) })
	}
	return has("upgrade") && has("apply", "node") && !has("--dry-run", "--dry-run=true", "--help", "-h")
}

// CheckNoUpgrade returns an error if `kubeadm upgrade` is running on this host.
func CheckNoUpgrade() error {
	table, err := proc.List(proc.Root)
	for _, p := range table {
		if IsKubeadmUpgrade(p.Command) {
			return i18n.Errorf("`kubeadm upgrade` is running on this host (process %d); wait until it has ended", p.PID)
		}
	}
	return err
}
