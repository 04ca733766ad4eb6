package plan

import (
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/repair/certs"
)

// kubeVIPRestart returns the actions that restart kube-vip on a node. It would otherwise keep its old
// kubeconfig, and drop the virtual IP once that is rejected. A plan restarts one at a time, so that another holds the address.
func kubeVIPRestart(n cluster.Node) []action.Action {
	return []action.Action{action.RestartUnit{Unit: n.Unit(), Pods: []string{certs.ProgramKubeVIP}}, action.AwaitProgram{Name: certs.ProgramKubeVIP}}
}

// kubeVIPWarnings returns the warning for a plan that replaces kube-vip's kubeconfig on hosts, and restarts nothing.
func kubeVIPWarnings(hosts []string) []i18n.Text {
	if len(hosts) == 0 {
		return nil
	}
	return []i18n.Text{i18n.Textf("kube-vip keeps its old kubeconfig, and drops the virtual IP once that is rejected. Right after this plan, restart it on %s, one host at a time: `crictl stop $(crictl ps -q --name '^kube-vip$')`", strings.Join(hosts, ", "))}
}
