package local

import (
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/host/staticpod"
)

func apiServerManifests(ms []cluster.Manifest) []cluster.Manifest {
	return slices.DeleteFunc(slices.Clone(ms), func(f cluster.Manifest) bool {
		return !f.Pod.OK || !strings.HasPrefix(f.Pod.Value.Name, "kube-apiserver")
	})
}

func hasAPIServerManifest(ms []cluster.Manifest) bool { return len(apiServerManifests(ms)) > 0 }

// mainContainer reads the main container of a manifest. It returns the zero Container on failure.
func (h localHost) mainContainer(f cluster.Manifest) staticpod.Container {
	b, _ := h.read(f.Path)
	if p, err := staticpod.Read(b); err == nil {
		return p.Main()
	}
	return staticpod.Container{}
}

// apiServerCommand returns the command line of the API server that is running on this host. It is
// used when there is no manifest, because the server is a systemd unit or its manifest was removed.
func (h localHost) apiServerCommand() (cluster.StaticPod, bool) {
	all, err := h.runningProcesses()
	s, runs := all["kube-apiserver"]
	return cluster.StaticPod{Command: s.Command}, err == nil && runs && len(s.Command) > 0
}

// unknownAPIServerFlags explains why the flags of this host's API server are unknown: it is a systemd
// unit that is not running. It returns the zero Text if they are known or there is no API server.
func (h localHost) unknownAPIServerFlags(ms cluster.Known[[]cluster.Manifest]) i18n.Text {
	if hasAPIServerManifest(ms.Value) {
		return i18n.Text{}
	}
	if _, seen := h.apiServerCommand(); seen {
		return i18n.Text{}
	}
	if len(h.glob("/etc/systemd/system/kube-apiserver*.service", "/usr/lib/systemd/system/kube-apiserver*.service", "/lib/systemd/system/kube-apiserver*.service")) > 0 {
		return i18n.Textf("the API server's flags are unknown because its systemd unit is not running")
	}
	return i18n.Text{}
}
