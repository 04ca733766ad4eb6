package local

import (
	"path/filepath"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// hasAPIServerManifest reports whether one of the manifests defines an API server.
func hasAPIServerManifest(ms []cluster.Manifest) bool {
	for _, f := range ms {
		if f.Pod.OK && strings.HasPrefix(f.Pod.Value.Name, "kube-apiserver") {
			return true
		}
	}
	return false
}

// apiServerCommand returns the command line of the API server that is running on this host. It is
// used when there is no manifest, because the server is a systemd unit or its manifest was removed.
func (m localHost) apiServerCommand() (cluster.StaticPod, bool) {
	all, err := m.running()
	s, runs := all["kube-apiserver"]
	return cluster.StaticPod{Command: s.Command}, err == nil && runs && len(s.Command) > 0
}

// unknownAPIServerFlags explains why the flags of this host's API server are unknown: it is a systemd
// unit that is not running. It returns the zero Text if they are known or there is no API server.
func (m localHost) unknownAPIServerFlags(ms cluster.Known[[]cluster.Manifest]) i18n.Text {
	if hasAPIServerManifest(ms.Value) {
		return i18n.Text{}
	}
	if _, seen := m.apiServerCommand(); seen {
		return i18n.Text{}
	}
	for _, pattern := range []string{"/etc/systemd/system/kube-apiserver*.service", "/usr/lib/systemd/system/kube-apiserver*.service", "/lib/systemd/system/kube-apiserver*.service"} {
		if units, err := filepath.Glob(m.underRoot(pattern)); err == nil && len(units) > 0 {
			return i18n.Textf("the API server's flags are unknown because its systemd unit is not running")
		}
	}
	return i18n.Text{}
}
