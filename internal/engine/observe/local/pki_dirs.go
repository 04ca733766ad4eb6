package local

import (
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/host/staticpod"
)

// pkiDirs returns the directories that may hold the control plane's certificates. Those that the host's
// own configuration refers to come first, because kubeadm's certificatesDir can be anywhere. The
// defaults of kubeadm and kubespray follow.
func (m localHost) pkiDirs() []string {
	var dirs []string
	add := func(file string) {
		if dir := filepath.Dir(file); filepath.IsAbs(file) && !slices.Contains(dirs, dir) {
			dirs = append(dirs, dir)
		}
	}
	manifests := m.staticPodPath()
	entries, err := os.ReadDir(m.underRoot(manifests))
	if err != nil {
		entries = nil // a worker, or the manifests are disabled; the kubelet's configuration also names the CA
	}
	for _, e := range entries {
		if strings.HasPrefix(e.Name(), ".") || e.IsDir() {
			continue
		}
		b, err := m.read(filepath.Join(manifests, e.Name()))
		if err != nil {
			continue
		}
		p, err := staticpod.Read(b)
		if err != nil || !strings.HasPrefix(p.Name, "kube-apiserver") {
			continue
		}
		for _, a := range p.Main().Words() {
			if inside, ok := strings.CutPrefix(a, "--client-ca-file="); ok {
				if host, ok := p.Main().OnHost(inside); ok {
					add(host)
				}
			}
		}
	}
	add(m.kubeletSettings().ClientCA)
	for _, usual := range []string{"/etc/kubernetes/pki", "/etc/kubernetes/ssl"} {
		add(usual + "/ca.crt")
	}
	return dirs
}
