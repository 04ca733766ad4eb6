package observe

import (
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/host/staticpod"
)

// pkiDirs are the places of a control plane's certificates. Those that its own
// files name come first, since kubeadm's certificatesDir is free; then kubeadm's
// and kubespray's usual ones.
func (m machine) pkiDirs() []string {
	var dirs []string
	add := func(file string) {
		if dir := filepath.Dir(file); filepath.IsAbs(file) && !slices.Contains(dirs, dir) {
			dirs = append(dirs, dir)
		}
	}
	folder := m.staticPodPath()
	entries, err := os.ReadDir(m.at(folder))
	if err != nil {
		entries = nil // a worker, or held back: the kubelet's configuration names the CA too
	}
	for _, e := range entries {
		if strings.HasPrefix(e.Name(), ".") || e.IsDir() {
			continue
		}
		b, err := m.read(filepath.Join(folder, e.Name()))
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
