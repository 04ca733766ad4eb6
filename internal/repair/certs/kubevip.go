package certs

import (
	"os"
	"strings"

	"github.com/salvor-project/salvor/internal/host/node"
)

// ProgramKubeVIP holds the control plane's virtual IP. It reads its kubeconfig only at startup.
const ProgramKubeVIP = "kube-vip"

// addKubeVIP adds the kubeconfig that a static pod of kube-vip mounts.
func (r *reader) addKubeVIP() {
	hostname, _ := os.Hostname()
	defined, _ := node.ReadDefinitions(r.root, hostname) // locate has reported both errors
	for _, p := range defined.Pods {
		if path, mounted := p.Main().OnHost(kubernetesDir + "/admin.conf"); mounted && strings.Contains(p.Main().Image, ProgramKubeVIP) {
			r.addKubeconfig(path, node.Program{Name: ProgramKubeVIP}, true)
		}
	}
}
