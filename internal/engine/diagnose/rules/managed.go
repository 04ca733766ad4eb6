package rules

import (
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// Finding codes for the API of a managed cluster.
const (
	ManagedUnreachable Code = "managed-api-unreachable"
	ManagedCredentials Code = "managed-credentials-unusable"
	ManagedNotReady    Code = "managed-api-not-ready"
	ManagedReplaced    Code = "managed-cluster-replaced"
)

// rulesFor returns the rules that apply to a cluster. On a managed cluster, those are the rules that
// need only the API.
func rulesFor(v view.Cluster) []rule {
	managed := v.Facts.Config.Managed != nil
	return slices.DeleteFunc(slices.Clone(table()), func(r rule) bool {
		switch r.code {
		case ManagedUnreachable, ManagedCredentials, ManagedNotReady, ManagedReplaced:
			return !managed
		case APIOverloaded, HookBackendDown, AggregatedAPIDown, NodesDown, NodesNotReady, PVCsLost, QuarantineLong, NamespaceStuck:
			return false
		}
		return managed || !fitsLayout(v, r)
	})
}

// managedRules detects why the API of a managed cluster cannot be used.
func managedRules() []rule {
	return []rule{
		{
			code: ManagedUnreachable, severity: Critical, needs: []Need{NeedAPIServers},
			find: findManagedAPI(func(a cluster.APIServer) (i18n.Text, bool) {
				return a.Ready.Explain(), a.Layer == cluster.LayerNone && a.Ready.Reason != cluster.ReasonLogin
			}), params: []string{"why"},
			title:   "Managed cluster's API is unreachable",
			finding: "The API of {subject} is unreachable from here: {why}. Its workloads may still be running.",
			repair:  "Check the VPN or proxy, and the networks from which the provider allows access to the API. Then check the cluster in the provider's console. After a certificate error, download the kubeconfig again.",
			wrong:   "Restarting or replacing nodes: their pods cannot start again without the API.",
		},
		{
			code: ManagedCredentials, severity: Critical, needs: []Need{NeedAPIServers},
			find: findManagedAPI(func(a cluster.APIServer) (i18n.Text, bool) {
				return a.Ready.Explain(), a.Ready.Reason == cluster.ReasonLogin
			}), params: []string{"why"},
			title:    "Credentials for a managed cluster do not work",
			finding:  "The credentials for {subject} do not work: {why}. Log in again, and check them with `kubectl get namespaces`.",
			repair:   "Log in to the provider again, as the user who runs Salvor. Check that this user can read the kubeconfig and run its credential plugin, and that the identity still has access to the cluster. No backup can be taken until then.",
			wrong:    "Recreating the cluster: it may be healthy.",
			messages: []string{"getting credentials: exec: executable aws failed"},
		},
		{
			code: ManagedNotReady, severity: Critical, needs: []Need{NeedAPIServers},
			find: findManagedAPI(func(a cluster.APIServer) (i18n.Text, bool) {
				h := a.Ready.Value
				return i18n.Textf("status %[1]d{, failed checks: %[2]s}", h.Status, strings.Join(h.Failed, ", ")), a.Ready.OK && !h.OK
			}), params: []string{"why"},
			title:   "Managed cluster's API is not ready",
			finding: "The API of {subject} is not ready ({why}). The provider owns the control plane.",
			repair:  "Check the provider's console for a running upgrade or a disabled KMS key. Otherwise, open a support case and name the failed checks. `salvor backup browse vault:newest` shows the objects in the meantime.",
			wrong:   "Deleting the cluster before its workloads run elsewhere.",
		},
	}
}

// findManagedAPI returns a detector that reports the API if fails returns true.
func findManagedAPI(fails func(cluster.APIServer) (why i18n.Text, failed bool)) func(view.Cluster) []occurrence {
	return func(v view.Cluster) (out []occurrence) {
		for _, a := range v.APIProbes(view.Direct) {
			if why, failed := fails(a.API); failed {
				out = append(out, occurrenceOf(a.Host, []any{why}, view.Prefixed(a.API.URL, why)))
			}
		}
		return out
	}
}
