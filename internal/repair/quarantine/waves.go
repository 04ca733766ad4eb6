// Package quarantine decides what is held when a cluster comes back with older data than
// it had, tells what each held party would do, and how it is let go. It gives edits and
// makes none. All of its state lies in the objects that it has marked, so that any machine
// can lift it and a backup of a quarantined cluster is whole.
package quarantine

import (
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/kube/inventory"
)

// Wave is a part of a quarantine that is lifted as one.
type Wave string

// The waves, in the order in which they are best lifted.
const (
	Storage     Wave = "storage"
	Operators   Wave = "operators"
	Webhooks    Wave = "webhooks"
	Jobs        Wave = "jobs"
	Autoscaling Wave = "autoscaling"
	GitOps      Wave = "gitops"
	// Cleanup is all by which Kubernetes deletes: garbage, namespaces, pods of dead nodes.
	Cleanup Wave = "cleanup"
	// Evictions is held alone, while many nodes are down.
	Evictions Wave = "evictions"
)

// Waves gives all in their order.
func Waves() []Wave {
	return []Wave{Storage, Operators, Webhooks, Jobs, Autoscaling, GitOps, Cleanup, Evictions}
}

// Name is that of the wave's policy.
func (w Wave) Name() string { return inventory.Mark + "-" + string(w) }

// controllers are the accounts in kube-system that a wave holds (kubernetes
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

// unbound are the controllers that lose their role as well, since what they do cannot be
// taken back; where there are no policies, all that a cluster can do without.
func (w Wave) unbound(policies bool) []string {
	switch {
	case w == Cleanup:
		return []string{"generic-garbage-collector", "pod-garbage-collector", "namespace-controller"}
	case !policies && w != Evictions:
		return w.controllers()
	case w == Jobs:
		return []string{"ttl-after-finished-controller"}
	}
	return nil
}

func mentions(account string, words ...string) bool {
	return slices.ContainsFunc(words, func(w string) bool { return strings.Contains(account, w) })
}

// waveOf files a service account by its name; the network has no wave, for nothing works
// without it.
func waveOf(account string) Wave {
	namespace, name, _ := strings.Cut(account, "/")
	switch {
	case mentions(account, "argocd", "argo-cd", "flux-system", "fluxcd", "kustomize-controller", "helm-controller", "fleet-agent", "gitops", "kapp-controller"):
		return GitOps
	case mentions(account, "autoscaler", "keda", "karpenter", "vpa-", "descheduler"):
		return Autoscaling
	case mentions(account, "csi", "provisioner", "longhorn", "openebs", "snapshot-controller"):
		return Storage
	case kube.LayerOf(namespace, name) != "" && !outside(account), mentions(account, "metallb", "kube-vip", "multus", "whereabouts"):
		return ""
	}
	return Operators
}

// outside tells programs that read the API and then act on DNS, clouds or buckets: to
// refuse their writes would not stop them.
func outside(account string) bool {
	return mentions(account, "external-dns", "cluster-autoscaler", "karpenter", "cloud-controller-manager", "load-balancer-controller", "crossplane", "capi-", "capa-", "capv-", "capo-", "capz-") ||
		strings.HasSuffix(account, "/cert-manager")
}

// accounts sorts the service accounts that could do harm, apart from Kubernetes' own. One
// that no pod uses is taken for a person's or a pipeline's, and has no wave. Nor has a
// database: Patroni and its like step down when they cannot write their lock.
func accounts(in *inventory.Inventory) map[Wave][]string {
	all, runs, own := in.Writers(), map[string]bool{}, map[string]bool{}
	stateful := map[string]bool{}
	for _, p := range in.Pods {
		stateful[p.Account] = stateful[p.Account] || len(p.Claims) > 0 && strings.HasPrefix(p.Controller, "StatefulSet/")
		if runs[p.Account] = true; outside(p.Account) {
			all = append(all, p.Account)
		}
	}
	for _, b := range in.Bindings {
		if name, is := strings.CutPrefix(b.Name, controllerRole); is {
			own["kube-system/"+name] = true
		}
	}
	slices.Sort(all)
	out := map[Wave][]string{}
	for _, a := range slices.Compact(all) {
		switch w := waveOf(a); {
		case own[a] || strings.HasPrefix(a, "kube-system/kube-") && !runs[a]:
		case runs[a] && !(stateful[a] && w == Operators) || w == GitOps:
			out[w] = append(out[w], a)
		default:
			out[""] = append(out[""], a)
		}
	}
	return out
}

const controllerRole = "system:controller:"
