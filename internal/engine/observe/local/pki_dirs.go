package local

import (
	"path/filepath"
	"slices"

	"github.com/salvor-project/salvor/internal/base/cmdline"
)

// findPKIDirs returns the directories that may hold the control plane's certificates. Those that the host's
// own configuration refers to come first, because kubeadm's certificatesDir can be anywhere. The
// defaults of kubeadm and kubespray follow.
func (h localHost) findPKIDirs() []string {
	if h.combined() != nil {
		return h.layout().PKIDirs
	}
	var dirs []string
	add := func(file string) {
		if dir := filepath.Dir(file); filepath.IsAbs(file) && !slices.Contains(dirs, dir) {
			dirs = append(dirs, dir)
		}
	}
	manifests, _ := h.manifests() // without them, the kubelet's configuration still names the CA
	for _, f := range apiServerManifests(manifests) {
		c := h.mainContainer(f)
		if host, ok := c.OnHost(cmdline.Flags(c.Words())["client-ca-file"]); ok {
			add(host)
		}
	}
	add(h.kubeletSettings().ClientCA)
	for _, usual := range h.layout().PKIDirs {
		add(usual + "/ca.crt")
	}
	return dirs
}
