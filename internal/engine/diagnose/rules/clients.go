package rules

import (
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// Finding codes for errors that controllers and kubelets log.
const (
	RVRegressed         Code = "resource-version-regressed"
	ControllersFight    Code = "controllers-fight-stale-cache"
	RBACMissing         Code = "rbac-bootstrap-missing"
	ClientsUnauthorized Code = "client-certificates-refused"
)

// clientRules detects errors that controllers and kubelets log.
func clientRules() []rule {
	return []rule{
		{
			code: RVRegressed, severity: Critical, needs: []Need{NeedLogs},
			causes: []Code{APICannotDecrypt},
			find:   findOngoing(cluster.CauseRVTooLarge, minRegressions), params: []string{"component", "line"},
			rate: rateByLogAge, transient: true,
			title:      "Clients have seen a newer revision than the API server has",
			finding:    "{subject}: {component}: {line}. The data went back to an older revision: kubelets, CNI, DNS and controllers have stale caches and miss events.",
			repair:     "Restart the API servers, then the kubelets in batches, then CNI, kube-proxy, CoreDNS and the controllers. Next time, restore with a revision bump, as `salvor recover` always does.",
			wrong:      "Debugging applications for days; rebooting nodes one by one.",
			messages:   []string{"Too large resource version: …, current: …"},
			references: []string{"kubernetes/kubernetes#107457", "kubernetes/kubernetes#118501", "etcd-io/etcd#16028"},
		},
		{
			code: ControllersFight, severity: Warning, needs: []Need{NeedLogs},
			causes: []Code{RVRegressed},
			find:   findOngoing(cluster.CauseObjectModified, minConflicts), params: []string{"component", "line"},
			rate: rateByLogAge, transient: true,
			title:      "Controllers use a stale cache",
			finding:    "{subject}: {component} fails repeatedly: {line}. A cache is older than the data.",
			repair:     "Restart the API servers one at a time, then the controllers.",
			wrong:      "Deleting the objects.",
			messages:   []string{"the object has been modified; please apply your changes to the latest version"},
			references: []string{"kubernetes/kubernetes#95958"},
		},
		{
			code: RBACMissing, severity: Critical, needs: []Need{NeedLogs},
			find: findOngoing(cluster.CauseForbiddenRBAC, minRejections), params: []string{"component", "line"},
			rate: rateByLogAge, transient: true,
			title:      "Default RBAC roles are missing",
			finding:    "{subject}: roles are missing: {line}.",
			repair:     "Restart an API server, which recreates the default roles. Reapply the roles of kubeadm and the CNI with super-admin.conf.",
			wrong:      "Restoring the whole cluster.",
			messages:   []string{"RBAC: clusterrole.rbac.authorization.k8s.io \"…\" not found"},
			references: []string{"kubernetes/kubernetes#88250"},
		},
		{
			code: ClientsUnauthorized, severity: Critical, needs: []Need{NeedLogs},
			causes: []Code{KubeconfigExpired, CADiffers, KubeconfigOtherCA, ClockSkew},
			find:   findOngoing(cluster.CauseUnauthorized, minRejections), params: []string{"component", "line"},
			rate: rateByLogAge, transient: true,
			title:    "Controllers get Unauthorized",
			finding:  "{subject}: {component} gets Unauthorized from the API server: {line}.",
			repair:   "Check the certificate in its kubeconfig, and the CA that the API server trusts.",
			wrong:    "Replacing its kubeconfig with admin.conf.",
			messages: []string{"error retrieving resource lock … Unauthorized", "failed to list …: Unauthorized"},
		},
	}
}

// findOngoing returns a detector for an error that clients have logged at least minCount times, and still log.
func findOngoing(cause cluster.Cause, minCount int) func(view.Cluster) []occurrence {
	return func(v view.Cluster) []occurrence { return groupBySubject(ongoingErrors(v, cause, minCount)) }
}
