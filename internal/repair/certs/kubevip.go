package certs

import (
	"os"
	"strings"

	"github.com/salvor-project/salvor/internal/base/i18n"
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

// KubeVIPWarnings returns the warning for a plan that replaces kube-vip's kubeconfig on hosts, if there
// are any. Salvor does not restart kube-vip, because that moves the address of the API.
func KubeVIPWarnings(hosts []string) []i18n.Text {
	if len(hosts) == 0 {
		return nil
	}
	return []i18n.Text{i18n.Textf("kube-vip keeps its old kubeconfig, and drops the virtual IP once that is rejected. Right after this plan, restart it on %s, one host at a time: `crictl stop $(crictl ps -q --name '^kube-vip$')`", strings.Join(hosts, ", "))}
}
