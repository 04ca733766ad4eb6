package rules

import (
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// Finding codes for objects in the data that would block requests.
const (
	HazardWebhook    Code = "hazard-webhook-fails-closed"
	HazardPolicies   Code = "hazard-admission-policy-denies"
	HazardConverters Code = "hazard-conversion-webhook-down"
	HazardUnserved   Code = "hazard-stored-version-not-served"
	HazardAggregated Code = "hazard-aggregated-api-down"
)

// hazardAdmissionRules detects objects in the data that would block requests.
func hazardAdmissionRules() []rule {
	return []rule{
		{
			code: HazardWebhook, severity: Warning, needs: []Need{NeedHazards},
			hazard: hazardWebhooks, params: []string{"count", "names"},
			rate: rateHooks, transient: true,
			title:      "Webhooks in the data would block pods",
			finding:    "{subject}: {count} {webhook has|webhooks have} failurePolicy Fail and {runs|run} in the cluster itself: {names}. After a restore {count:its backend is|their backends are} down, so pods cannot be created.",
			repair:     "Before the controllers start, save the webhook configurations, then set failurePolicy to Ignore or delete them. Put them back when their backends are ready.",
			wrong:      "Starting everything and finding out the next day.",
			references: []string{"openkruise/kruise#343", "open-policy-agent/gatekeeper#725", "cozystack/cozystack#3125"},
		},
		{
			code: HazardPolicies, severity: Warning, needs: []Need{NeedHazards},
			hazard: hazardNames(func(h cluster.Hazards) cluster.Names { return h.Policies }), params: []string{"count", "names"},
			transient: true,
			title:     "Admission policies in the data would deny requests",
			finding:   "{subject}: {count} admission {policy denies|policies deny} requests when {it|they} cannot be evaluated, and the kind of {its|their} parameters is not in the data: {names}.",
			repair:    "Before the controllers start, install the CRD, or save the bindings of these policies and delete them. Put the bindings back afterwards.",
			wrong:     "Looking for a webhook: policies have none.",
		},
		{
			code: HazardConverters, severity: Warning, needs: []Need{NeedHazards},
			hazard: hazardNames(func(h cluster.Hazards) cluster.Names { return h.UnconvertibleCRDs }), params: []string{"count", "names"},
			transient: true,
			title:     "Custom resources cannot be read until a webhook runs",
			finding:   "{subject}: {count} {CRD is|CRDs are} converted by Services without a ready endpoint in the data: {names}. Listing these resources fails, which also stalls garbage collection.",
			repair:    "Start the operators behind these Services first.",
			wrong:     "Deleting the CRDs: all their objects are deleted, too.",
		},
		{
			code: HazardUnserved, severity: Warning, needs: []Need{NeedHazards},
			hazard: hazardNames(func(h cluster.Hazards) cluster.Names { return h.Unserved }), params: []string{"count", "names"},
			transient: true,
			title:     "Custom resources are stored in a version that was removed",
			finding:   "{subject}: {count} {CRD has|CRDs have} objects stored in versions that {it no longer defines|they no longer define}: {names}.",
			repair:    "Apply the CRD from the time of the backup before the operator starts, then migrate the objects.",
			wrong:     "Removing the version from storedVersions without migrating.",
		},
		{
			code: HazardAggregated, severity: Info, needs: []Need{NeedHazards},
			hazard: hazardNames(func(h cluster.Hazards) cluster.Names { return h.Aggregated }), params: []string{"count", "names"},
			transient: true,
			title:     "Aggregated APIs stay down until their backends run",
			finding:   "{subject}: {count} {API is|APIs are} served by Services without a ready endpoint in the data: {names}. Until they run, namespaces cannot be deleted, and autoscalers see no metrics.",
			repair:    "Wait for them before you start autoscalers or delete namespaces. Delete an APIService whose backend no longer exists.",
			wrong:     "Removing the finalizers of namespaces that are stuck terminating.",
		},
	}
}

func hazardWebhooks(_ view.Cluster, data restoreData) []occurrence {
	return webhookOccurrence(data.subject, data.hazards.Webhooks, webhookEvidence)
}
