package rotate

import (
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/kube/inventory"
)

// HostsWithKubeVIP returns the hosts on which kube-vip must be restarted after a change of the CA.
func HostsWithKubeVIP(all []*HostFiles) (hosts []string) {
	for _, m := range all {
		if m.KubeVIP {
			hosts = append(hosts, m.Host)
		}
	}
	return hosts
}

// calicoTokenLife is how long a token of Calico's CNI plugin is valid. Calico renews it after six hours at the earliest.
const calicoTokenLife = 24 * time.Hour

// CalicoRestart says how to restart Calico, if one of its pods may still give its CNI plugin a token from before a
// new service account key began to sign. Otherwise it returns the zero Text.
func CalicoRestart(in *inventory.Inventory, signsSince, now time.Time) i18n.Text {
	for _, p := range in.Pods {
		isCalico := p.Controller == "DaemonSet/calico-node" || p.Controller == "DaemonSet/canal"
		if isCalico && !p.Created.After(signsSince) && now.Sub(signsSince) < calicoTokenLife {
			return i18n.Textf("Calico keeps its CNI token for many hours, and no pod can start once that is rejected. Between prepare and complete, run `kubectl -n %s rollout restart %s`.", p.Namespace, strings.ToLower(p.Controller))
		}
	}
	return i18n.Text{}
}
