// Package quarantine decides what to suspend when a cluster is restored to older data, predicts what
// each suspended controller would do, and plans its release. It returns edits but does not apply
// them. All state is stored in the objects that it labels, so any host can lift a quarantine, and a
// backup of a quarantined cluster includes it.
package quarantine

import (
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/kube/inventory"
)

// Wave is a part of a quarantine that is lifted as a unit.
type Wave string

// The waves, in the order in which they are best lifted.
const (
	Storage     Wave = "storage"
	Operators   Wave = "operators"
	Webhooks    Wave = "webhooks"
	Jobs        Wave = "jobs"
	Autoscaling Wave = "autoscaling"
	GitOps      Wave = "gitops"
	// Cleanup covers Kubernetes' own deletions: garbage collection, namespaces and pods on dead nodes.
	Cleanup Wave = "cleanup"
	// Evictions is suspended on its own, while many nodes are down.
	Evictions Wave = "evictions"
)

// Waves returns all waves in order.
func Waves() []Wave {
	return []Wave{Storage, Operators, Webhooks, Jobs, Autoscaling, GitOps, Cleanup, Evictions}
}

// Name returns the name of the wave's admission policy.
func (w Wave) Name() string { return inventory.QuarantineLabel + "-" + string(w) }

// controllers returns the service accounts in kube-system that a wave suspends (kubernetes
// plugin/pkg/auth/authorizer/rbac/bootstrappolicy/controller_policy.go).
func (w Wave) controllers() []string {
	switch w {
	case Storage:
		return []string{"persistent-volume-binder", "attachdetach-controller", "expand-controller", "pvc-protection-controller", "pv-protection-controller"}
	case Jobs:
		return []string{"cronjob-controller", "job-controller", "ttl-after-finished-controller"}
	case Autoscaling:
		return []string{"horizontal-pod-autoscaler"}
	case Cleanup:
		return []string{"generic-garbage-collector", "pod-garbage-collector", "namespace-controller", "node-controller", "token-cleaner",
			"certificate-controller", "legacy-service-account-token-cleaner"}
	case Evictions:
		return []string{"node-controller"}
	}
	return nil
}

// controllersToUnbind returns the controllers that also lose their role, because their actions are irreversible.
// Without admission policies, that is every controller that the cluster can run without.
func (w Wave) controllersToUnbind(hasPolicies bool) []string {
	switch {
	case w == Cleanup:
		return []string{"generic-garbage-collector", "pod-garbage-collector", "namespace-controller"}
	case !hasPolicies && w != Evictions:
		return w.controllers()
	case w == Jobs:
		return []string{"ttl-after-finished-controller"}
	}
	return nil
}

func mentions(account string, words ...string) bool {
	return slices.ContainsFunc(words, func(w string) bool { return strings.Contains(account, w) })
}

// waveOf classifies a service account by its name. Network components have no wave, because nothing
// works without them.
func waveOf(account string) Wave {
	namespace, name, _ := strings.Cut(account, "/")
	switch {
	case mentions(account, "argocd", "argo-cd", "flux-system", "fluxcd", "kustomize-controller", "helm-controller", "fleet-agent", "gitops", "kapp-controller"):
		return GitOps
	case mentions(account, "autoscaler", "keda", "karpenter", "vpa-", "descheduler"):
		return Autoscaling
	case mentions(account, "csi", "provisioner", "longhorn", "openebs", "snapshot-controller"):
		return Storage
	case kube.LayerOf(namespace, name) != "" && !actsOutsideCluster(account), mentions(account, "metallb", "kube-vip", "multus", "whereabouts"):
		return ""
	}
	return Operators
}

// actsOutsideCluster reports whether an account belongs to a controller that reads the API and then
// changes DNS, cloud resources or buckets. Denying its API writes would not stop it.
func actsOutsideCluster(account string) bool {
	return mentions(account, "external-dns", "cluster-autoscaler", "karpenter", "cloud-controller-manager", "load-balancer-controller", "crossplane", "capi-", "capa-", "capv-", "capo-", "capz-") ||
		strings.HasSuffix(account, "/cert-manager")
}

// accountsByWave groups the service accounts that could do harm by wave, except Kubernetes' own. An
// account that no pod uses is assumed to belong to a person or a pipeline, and gets no wave. Neither
// does a database: Patroni and similar tools step down if they cannot write their lock.
func accountsByWave(in *inventory.Inventory) map[Wave][]string {
	candidates, usedByPod, builtin := in.Writers(), map[string]bool{}, map[string]bool{}
	stateful := map[string]bool{}
	for _, p := range in.Pods {
		stateful[p.Account] = stateful[p.Account] || len(p.Claims) > 0 && strings.HasPrefix(p.Controller, "StatefulSet/")
		usedByPod[p.Account] = true
		if actsOutsideCluster(p.Account) {
			candidates = append(candidates, p.Account)
		}
	}
	for _, b := range in.Bindings {
		if name, is := strings.CutPrefix(b.Name, controllerRole); is {
			builtin["kube-system/"+name] = true
		}
	}
	slices.Sort(candidates)
	out := map[Wave][]string{}
	for _, a := range slices.Compact(candidates) {
		switch w := waveOf(a); {
		case builtin[a] || strings.HasPrefix(a, "kube-system/kube-") && !usedByPod[a]: // part of Kubernetes
		case usedByPod[a] && !(stateful[a] && w == Operators) || w == GitOps:
			out[w] = append(out[w], a)
		default:
			out[""] = append(out[""], a)
		}
	}
	return out
}

const controllerRole = "system:controller:"
