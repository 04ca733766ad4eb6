package quarantine

import (
	"maps"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/kube/inventory"
)

const controllerRole = "system:controller:"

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
	case mentions(account, "csi", "provisioner", "longhorn", "openebs", "trident", "snapshot-controller"):
		return Storage
	case kube.LayerOf(namespace, name) != "" && !actsOutsideCluster(account), mentions(account, "metallb", "kube-vip", "multus", "whereabouts", "spiderpool", "nv-ipam", "terway"),
		account == "kube-system/aws-node":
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

// isDatabase reports whether a pod keeps its own volume, under a StatefulSet or a custom controller
// such as a CloudNativePG Cluster or a KubeBlocks InstanceSet.
func isDatabase(p inventory.Pod) bool {
	kind, _, _ := strings.Cut(p.Controller, "/")
	return len(p.Claims) > 0 && !p.RunsToCompletion && !slices.Contains([]string{"", "ReplicaSet", "ReplicationController", "DaemonSet"}, kind)
}

// isStorageDriver reports whether a pod has one of the standard sidecars of CSI drivers.
func isStorageDriver(p inventory.Pod) bool {
	return mentions(strings.Join(p.Images, " "), "csi-provisioner", "csi-attacher", "csi-resizer", "node-driver-registrar")
}

// impersonatingControllers returns the accounts of controllers that may act as another identity, which is
// all that an admission policy sees. A GitOps account needs no pod, because its controller may run in
// another cluster. Outside GitOps, an account that may impersonate users does not count: it may be the
// proxy through which the administrators reach the cluster.
func impersonatingControllers(in *inventory.Inventory) map[string]bool {
	levels, out := in.Impersonators(), map[string]bool{}
	for account, level := range levels {
		if level != inventory.ImpersonatesNobody && waveOf(account) == GitOps {
			out[account] = true
		}
	}
	for _, p := range in.Pods {
		if levels[p.Account] == inventory.ImpersonatesAccounts {
			out[p.Account] = true
		}
	}
	return out
}

// accountsByWave groups the service accounts that could do harm by wave, except Kubernetes' own. An
// account that neither a pod nor GitOps uses is assumed to belong to a person or a pipeline, and gets no
// wave. Neither does a database: Patroni and similar tools step down if they cannot write their lock.
func accountsByWave(in *inventory.Inventory) map[Wave][]string {
	candidates := slices.AppendSeq(in.Writers(), maps.Keys(impersonatingControllers(in)))
	pods, builtin := map[string][]inventory.Pod{}, map[string]bool{}
	for _, p := range in.Pods {
		pods[p.Account] = append(pods[p.Account], p)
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
		w, unused := waveOf(a), len(pods[a]) == 0
		switch {
		case builtin[a] || strings.HasPrefix(a, "kube-system/kube-") && unused: // part of Kubernetes
			continue
		case w == Operators && slices.ContainsFunc(pods[a], isStorageDriver):
			w = Storage
		case w == Operators && slices.ContainsFunc(pods[a], isDatabase):
			w = ""
		case (unused || w == Operators) && slices.Contains(in.DeployAccounts, a): // the controller may still have a token for it
			w = GitOps
		case unused && w != GitOps:
			w = ""
		}
		out[w] = append(out[w], a)
	}
	return out
}
