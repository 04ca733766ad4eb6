package rotate

import (
	"cmp"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/pki"
	"github.com/salvor-project/salvor/internal/kube/inventory"
)

const (
	// calicoKubeconfig holds the token of Calico's CNI plugin (projectcalico/calico node/pkg/cni/token_watch.go).
	calicoKubeconfig = "/etc/cni/net.d/calico-kubeconfig"
	// calicoTokenLife is how long that token is valid. Calico renews it after six hours at the earliest.
	calicoTokenLife = 24 * time.Hour
)

func isCalico(p inventory.Pod) bool {
	return p.Controller == "DaemonSet/calico-node" || p.Controller == "DaemonSet/canal"
}

// CalicoWarnings returns the warning for preparing a new service account key, if the cluster runs Calico.
func CalicoWarnings(in *inventory.Inventory) []i18n.Text {
	if i := slices.IndexFunc(in.Pods, isCalico); i >= 0 {
		return []i18n.Text{calicoRestart(in.Pods[i])}
	}
	return nil
}

func calicoRestart(p inventory.Pod) i18n.Text {
	return i18n.Textf("Calico keeps its CNI token for many hours, and no pod can start once that is rejected. Between prepare and complete, run `kubectl -n %s rollout restart %s`.", p.Namespace, strings.ToLower(p.Controller))
}

// CheckCalico returns an error unless Calico's CNI plugin has a token from the current signing key on every node.
// The token's signature decides. Where it cannot be read, the age of the node's pod does.
func CheckCalico(in *inventory.Inventory, cfg cluster.Config, all []*HostFiles, now time.Time) error {
	first, err := agreedControlPlane(all, saKey)
	if err != nil {
		return err
	}
	tokens := map[string]string{}
	for _, m := range all {
		n, _ := cfg.Node(m.Host)
		tokens[n.NodeName()] = m.CalicoToken
	}
	signsSince := lastAPIServerStart(all)
	for _, p := range in.Pods {
		if !isCalico(p) || p.Deleting { // the pod that replaces it gets a new token
			continue
		}
		mayHaveOldToken := !p.Created.After(signsSince) && now.Sub(signsSince) < calicoTokenLife
		switch err := pki.TokenSigned(tokens[p.Node], first.file(first.SAKey).Data); {
		case errors.Is(err, pki.ErrSignature):
			return i18n.Errorf("%s on %s has a token from an old key. %s Wait for the rollout to finish. If the token comes from a Secret, recreate that first",
				calicoKubeconfig, p.Node, calicoRestart(p))
		case err != nil && mayHaveOldToken:
			return i18n.Errorf("the token in %s on %s was not read, and the pod %s is older than the last start of an API server. %s Wait for the rollout to finish",
				calicoKubeconfig, p.Node, p.ID(), calicoRestart(p))
		}
	}
	return nil
}

// lastAPIServerStart returns a time since which all API servers sign with their current key, which they read only at
// startup. Unlike the time of the key's file, it does not change when that is copied. An unknown start counts as just now.
func lastAPIServerStart(all []*HostFiles) (last time.Time) {
	for _, m := range all {
		if start := cmp.Or(m.APIServerSince, m.At); m.SAKey != "" && start.After(last) {
			last = start
		}
	}
	return last
}
