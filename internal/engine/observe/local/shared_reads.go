package local

import (
	"sync"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/host/distro"
	"github.com/salvor-project/salvor/internal/host/node"
)

// sharedReads holds the results that many probes need. Callers must not modify them.
type sharedReads struct {
	processes func() (map[string]cluster.ProcessInfo, error)
	manifests func() ([]cluster.Manifest, error)
	kubelet   func() node.KubeletSettings
	layout    func() distro.Layout
	pkiDirs   func() []string
}

// readingOnce returns a localHost for a single observation. It reads the process table, the manifests
// and the kubelet's settings once, when they are first needed.
func (h localHost) readingOnce() localHost {
	h.once = &sharedReads{}
	*h.once = sharedReads{
		processes: sync.OnceValues(h.readProcesses), manifests: sync.OnceValues(h.readManifests),
		kubelet: sync.OnceValue(h.readKubeletSettings), pkiDirs: sync.OnceValue(h.findPKIDirs), layout: sync.OnceValue(h.readLayout),
	}
	return h
}

func (h localHost) reads() *sharedReads {
	if h.once == nil {
		return h.readingOnce().once
	}
	return h.once
}

func (h localHost) runningProcesses() (map[string]cluster.ProcessInfo, error) {
	return h.reads().processes()
}

func (h localHost) manifests() ([]cluster.Manifest, error) { return h.reads().manifests() }

func (h localHost) kubeletSettings() node.KubeletSettings { return h.reads().kubelet() }

func (h localHost) pkiDirs() []string { return h.reads().pkiDirs() }

func (h localHost) layout() distro.Layout { return h.reads().layout() }

func (h localHost) readLayout() distro.Layout {
	n, _ := h.cfg.Node(h.host)
	return distro.OfNode(n).Layout(h.root, n)
}
