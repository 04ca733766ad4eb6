package observe

import (
	"path/filepath"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// hasServer tells whether a manifest of this machine starts an API server.
func hasServer(ms []cluster.Manifest) bool {
	for _, f := range ms {
		if f.Pod.OK && strings.HasPrefix(f.Pod.Value.Name, "kube-apiserver") {
			return true
		}
	}
	return false
}

// serverCommand is the command line of an API server that runs here without a
// manifest: as a unit, or from one that was taken away since.
func (m machine) serverCommand() (cluster.StaticPod, bool) {
	all, err := m.running()
	s, runs := all["kube-apiserver"]
	return cluster.StaticPod{Command: s.Command}, err == nil && runs && len(s.Command) > 0
}

// unseenServer says why the flags of this machine's API server are not known: it is
// no static pod, and no command line was seen. Empty where they are, and where there
// is no API server.
func (m machine) unseenServer(ms cluster.Known[[]cluster.Manifest]) string {
	if hasServer(ms.Value) {
		return ""
	}
	if _, seen := m.serverCommand(); seen {
		return ""
	}
	for _, pattern := range []string{"/etc/systemd/system/kube-apiserver*.service", "/usr/lib/systemd/system/kube-apiserver*.service", "/lib/systemd/system/kube-apiserver*.service"} {
		if units, err := filepath.Glob(m.at(pattern)); err == nil && len(units) > 0 {
			return "the API server is a unit here and does not run: its flags were not seen"
		}
	}
	return ""
}
