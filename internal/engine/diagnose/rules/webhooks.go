package rules

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// Finding codes for webhooks and aggregated APIs.
const (
	HookBackendDown    Code = "webhook-backend-down"
	WebhookDeadlock    Code = "webhook-deadlock"
	AggregatedAPIDown  Code = "aggregated-api-down"
	FrontProxyRejected Code = "front-proxy-rejected"
)

// webhookRules detects webhooks and aggregated APIs that an API server cannot reach.
func webhookRules() []rule {
	return []rule{
		{
			code: HookBackendDown, severity: Warning, needs: []Need{NeedObjects},
			find: findHookBackends, params: []string{"count", "names"},
			rate: rateHooks, transient: true,
			title:      "Webhook with failurePolicy Fail has no backend",
			finding:    "{count} {webhook has|webhooks have} failurePolicy Fail, and no endpoint of {its|their} Service is ready: {names}. Objects that {count:it matches|they match} cannot be created or changed.",
			repair:     "Save the webhook configuration and set failurePolicy to Ignore. This works because webhooks are not called for webhook configurations. Start the backend, then put the configuration back.",
			wrong:      "Installing the operator again while its own webhook blocks it; deleting its CRDs.",
			messages:   []string{"failed calling webhook … no endpoints available for service \"…\""},
			references: []string{"openkruise/kruise#343", "kyverno/kyverno#16177"},
		},
		{
			code: WebhookDeadlock, severity: Critical, needs: []Need{NeedLogs},
			causes: []Code{HookBackendDown},
			find:   findWebhookDeadlock, params: []string{"component", "line"},
			rate: rateByLogAge, transient: true,
			title:      "Unreachable webhook blocks objects",
			finding:    "{subject}: {component} rejects objects because a webhook does not respond: {line}. The webhook's own pods may be among them.",
			repair:     "Save the webhook configuration, then set its failurePolicy to Ignore or delete it. This works because webhooks are not called for webhook configurations. Start the backend, then put the configuration back.",
			wrong:      "Uninstalling the operator or its CRDs while it is blocked: the webhook stays, but the objects are gone.",
			messages:   []string{"failed calling webhook … service \"…\" not found", "failed calling webhook … no endpoints available", "failed calling webhook … context deadline exceeded"},
			references: []string{"openkruise/kruise#634", "cozystack/cozystack#3125", "kubernetes/kubernetes#112765"},
		},
		{
			code: AggregatedAPIDown, severity: Warning, needs: []Need{NeedLogs, NeedObjects},
			causes: []Code{FrontProxyExpired, FrontProxyDiffers},
			find:   findAggregatedAPIDown, params: []string{"component", "line"},
			rate: rateByLogAge, transient: true,
			title:    "Aggregated API does not respond",
			finding:  "{subject}: an aggregated API does not respond: {line}. Discovery, garbage collection and the deletion of namespaces stop.",
			repair:   "Repair its backend, or delete the APIService for now.",
			wrong:    "Removing the finalizers of namespaces.",
			messages: []string{"failing or missing response from https://…", "FailedDiscoveryCheck"},
		},
		{
			code: FrontProxyRejected, severity: Warning, needs: []Need{NeedLogs},
			causes: []Code{FrontProxyExpired, FrontProxyDiffers},
			find:   findRepeated(cluster.CauseFrontProxy), params: []string{"component", "line"},
			rate: rateByLogAge, transient: true,
			title:    "Aggregated API rejects the front-proxy certificate",
			finding:  "{subject}: the front-proxy certificate is rejected: {line}.",
			repair:   "Use the same front-proxy CA on all control plane nodes, then restart the pods behind the aggregated API.",
			wrong:    "Restarting only metrics-server.",
			messages: []string{"x509: certificate signed by unknown authority (… \"front-proxy-ca\")"},
		},
	}
}

// webhookName formats a webhook for a list.
func webhookName(w cluster.Webhook) i18n.Text {
	if w.Conditions {
		return i18n.Textf("%s (%s → %s; %s)", w.Object, strings.Join(w.Intercepts, "+"), w.Service, mayNotMatch())
	}
	return i18n.Verbatim(fmt.Sprintf("%s (%s → %s)", w.Object, strings.Join(w.Intercepts, "+"), w.Service))
}

// mayNotMatch returns the note for a webhook with matchConditions, which Salvor does not evaluate.
func mayNotMatch() i18n.Text {
	return i18n.Textf("may not apply: its matchConditions were not evaluated")
}

// webhookOccurrence returns the occurrence for blocking webhooks, if there are any. It is certain if
// one of them has no matchConditions.
func webhookOccurrence(subject string, hooks []cluster.Webhook, evidence func(cluster.Webhook) i18n.Text) []occurrence {
	if len(hooks) == 0 {
		return nil
	}
	s := occurrence{subject: subject}
	var names []i18n.Text
	for _, w := range hooks {
		names, s.evidence = append(names, webhookName(w)), append(s.evidence, evidence(w))
		if !w.Conditions {
			s.confidence = Certain
		}
	}
	s.args = []any{len(names), view.FirstFewTexts(names)}
	return []occurrence{s}
}

// rateHooks rates webhooks that all have matchConditions.
func rateHooks(view.Cluster, occurrence) (Confidence, []i18n.Text) {
	return Likely, []i18n.Text{i18n.Textf("%s: Salvor does not evaluate these expressions, which may exempt all requests", mayNotMatch())}
}

// webhookEvidence describes which requests a webhook blocks.
func webhookEvidence(w cluster.Webhook) i18n.Text {
	parts := []i18n.Text{i18n.Textf("%s: webhook %s fails closed and calls Service %s for %s", w.Object, w.Name, w.Service, strings.Join(w.Intercepts, ", "))}
	if w.Namespaces.Count > 0 {
		parts = append(parts, i18n.Textf("it applies to %d {namespace|namespaces} (%s) with %d stored {pod|pods}", w.Namespaces.Count, view.FirstFew(w.Namespaces.First), w.Pods))
	}
	if w.BlocksOwnBackend {
		parts = append(parts, i18n.Textf("its own backend's namespace is among them, so the backend cannot start either"))
	}
	if !w.BackendReady {
		parts = append(parts, i18n.Textf("its Service has no ready endpoint"))
	}
	if w.Conditions {
		parts = append(parts, mayNotMatch())
	}
	return i18n.Join(parts, "; ")
}

// findHookBackends finds webhooks that fail closed and have no ready endpoint.
func findHookBackends(v view.Cluster) []occurrence {
	for _, o := range objectsByHost(v) {
		if o.FailClosedWebhooks.OK {
			down := slices.DeleteFunc(slices.Clone(o.FailClosedWebhooks.Value), func(w cluster.Webhook) bool { return w.BackendReady })
			return webhookOccurrence("kubernetes", down, func(w cluster.Webhook) i18n.Text { return view.Prefixed(o.URL, webhookEvidence(w)) })
		}
	}
	return nil
}

// findWebhookDeadlock finds failed webhook calls in the logs, unless the webhook has since been removed or
// has recovered.
func findWebhookDeadlock(v view.Cluster) []occurrence {
	return groupBySubject(slices.DeleteFunc(logMatches(v, cluster.CauseWebhook), func(s logMatch) bool { return hookGone(v, s.logged.Names) || hookRecovered(v, s) }))
}

// endpointDelay is how long a ready endpoint may take to become reachable through its Service.
const endpointDelay = 15 * time.Second

// longestBackoff is a little over the 1,000 s that a controller waits at most before it retries
// (client-go: util/workqueue/default_rate_limiters.go).
const longestBackoff = 17 * time.Minute

// hookRecovered reports whether a webhook works again after a failed call, as happens after every
// cluster start. That is so if its backend became ready after the error, if the error dates from the
// start, or if it has not recurred for longer than controllers back off. A webhook without a backend
// has not recovered.
func hookRecovered(v view.Cluster, s logMatch) bool {
	dated := !s.logged.Last.IsZero()
	errorsStopped := s.isStale() && loggedDuringWarmUp(v, s) || dated && s.now.Sub(s.logged.Last) > longestBackoff
	inLogLine := func(w cluster.Webhook) bool { return slices.Contains(s.logged.Names, w.Name) }
	listed := false
	for _, o := range objectsByHost(v) {
		listed = listed || o.FailClosedWebhooks.OK
		if i := slices.IndexFunc(o.FailClosedWebhooks.Value, inLogLine); o.FailClosedWebhooks.OK && i >= 0 {
			w := o.FailClosedWebhooks.Value[i]
			readySinceError := dated && s.logged.Last.Before(w.Changed.Add(endpointDelay))
			return w.BackendReady && (errorsStopped || readySinceError)
		}
	}
	return listed && len(s.logged.Names) > 0 && errorsStopped
}

// hookGone reports whether the API servers listed their webhooks, and none of the named ones exists.
func hookGone(v view.Cluster, named []string) bool {
	listed := false
	for _, o := range objectsByHost(v) {
		listed = listed || o.WebhookNames.OK
		if slices.ContainsFunc(named, func(name string) bool { return slices.Contains(o.WebhookNames.Value, name) }) {
			return false
		}
	}
	return len(named) > 0 && listed
}

// findAggregatedAPIDown finds aggregated APIs that the API server reports as unavailable. It adds those from
// the logs, unless the API server reports that all are available.
func findAggregatedAPIDown(v view.Cluster) []occurrence {
	unavailable := findObjectNames(func(o cluster.APIObjects) cluster.Known[cluster.Names] { return o.Unavailable }, i18n.Textf("unavailable API"))(v)
	if len(unavailable) == 0 && slices.ContainsFunc(objectsByHost(v), func(o hostObjects) bool { return o.Unavailable.OK }) {
		return nil
	}
	for i := range unavailable {
		unavailable[i].args, unavailable[i].confidence = []any{"kube-apiserver", unavailable[i].args[1]}, Certain
	}
	return append(unavailable, groupBySubject(logMatches(v, cluster.CauseAPIService))...)
}
