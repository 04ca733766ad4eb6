package rules

import (
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// Finding codes for requests that API servers reject.
const (
	APIOverloaded Code = "apiserver-overloaded"
	TokenRejected Code = "service-account-tokens-rejected"
	TokenOutdated Code = "service-account-token-outdated"
)

// apiRequestRules detects requests that API servers reject.
func apiRequestRules() []rule {
	return []rule{
		{
			code: APIOverloaded, severity: Critical, needs: []Need{NeedLogs, NeedAPIServers, NeedObjects},
			causes: []Code{OutOfMemory, APICannotDecrypt, APIEtcdUnreachable},
			find:   findOverloaded, params: []string{"who", "line"},
			rate: rateOverloaded, transient: true,
			title:      "API server rejects requests (429)",
			finding:    "{subject}: the API server rejects requests from {who} with status 429 ({line}). It receives more requests than its concurrency limits allow.",
			repair:     "Find the client: check apiserver_flowcontrol_rejected_requests_total by flow schema (`kubectl get --raw /metrics`), or the audit log by user agent. It is often an operator that lists everything, a crash-looping agent or a script. Pause it, and give it its own flow schema and a priority level with few seats (API Priority and Fairness). After an outage, or if API servers run out of memory, take them out of the load balancer and give them more memory for a while. Add them back one at a time, waiting until each is ready and stable, because every start makes clients list everything again.",
			wrong:      "Restarting all API servers at once: every client lists everything again. Restoring a snapshot: no data is missing, and it also makes every client list again. Raising --max-requests-inflight without enough memory, or disabling Priority and Fairness: the control plane's own requests then fail too.",
			messages:   []string{"the server has received too many requests and has asked us to try again later", "429 Too Many Requests", "Too many requests, please try again later."},
			references: []string{"kubernetes/kubernetes#65954", "kubernetes/kubernetes#96082"},
		},
		{
			code: TokenRejected, severity: Critical, needs: []Need{NeedLogs},
			causes: []Code{SAKeyDiffers, SAKeyPairBroken, ClockSkew},
			find:   findTokensRefused(keysMayHaveChanged), params: []string{"component", "line"},
			rate: rateByLogAge, transient: true,
			title:    "ServiceAccount tokens are rejected",
			finding:  "{subject}: {component} rejects ServiceAccount tokens: {line}. CNI, CoreDNS and kube-proxy fail first.",
			repair:   "Put the old sa.key and sa.pub back, or give the API servers the old sa.pub as a second --service-account-key-file. To keep only the new keys, restart the pods instead, those in kube-system first.",
			wrong:    "Deleting all token Secrets.",
			messages: []string{"invalid bearer token, invalid signature, no keys found", "go-jose: error in cryptographic primitive"},
		},
		{
			code: TokenOutdated, severity: Warning, needs: []Need{NeedLogs},
			causes: []Code{SAKeyDiffers, SAKeyPairBroken},
			find:   findTokensRefused(keysAreStable), params: []string{"component", "line"},
			rate: rateByLogAge, transient: true,
			title:    "A client still uses a token signed by another key",
			finding:  "{subject}: {component} repeatedly rejects a ServiceAccount token: {line}. The hosts' pods in kube-system have tokens from the current key, so it is another pod's or client's.",
			repair:   "If the key has changed in the last hour, restart the other pods that use the API, the network plugin's first, or wait until their kubelets renew the tokens. Otherwise issue a new token to the client that stores one in a Secret or a kubeconfig, such as a CI runner, a dashboard, or a pod from before Kubernetes 1.21. Its address is in the API server's audit log, with status 401.",
			wrong:    "Changing sa.key or sa.pub: every pod's token is then rejected.",
			messages: []string{"invalid bearer token, invalid signature, no keys found"},
		},
	}
}

// statusTooManyRequests is HTTP status 429.
const statusTooManyRequests = 429

// throttledRequests returns Salvor's own requests that a host's API server rejected with status 429.
func throttledRequests(v view.Cluster, host string) []i18n.Text {
	var out []i18n.Text
	for _, a := range v.APIProbes(view.Direct) {
		if a.Host == host && a.API.Layer == cluster.LayerHTTP && a.API.Refused == statusTooManyRequests {
			out = append(out, i18n.Textf("%s/readyz: status 429", a.API.URL))
		}
	}
	for _, o := range objectsByHost(v) {
		for _, u := range objectReadFailures(o.APIObjects) {
			if o.host == host && u.Reason == cluster.ReasonTooMany {
				out = append(out, u.Why)
			}
		}
	}
	return out
}

// findOverloaded finds API servers that reject requests with status 429: either Salvor's own, or
// those of kubelets, controllers and schedulers. These retry ten times before they log an error, and
// then log it again every minute.
func findOverloaded(v view.Cluster) []occurrence {
	var out []occurrence
	for _, h := range v.Facts.Hosts {
		if refused := throttledRequests(v, h.Name); len(refused) > 0 {
			out = append(out, occurrenceOf(h.Name, []any{"Salvor", i18n.Textf("status 429")}, refused...))
		}
	}
	if anyAPIResponds(v) {
		out = append(out, groupBySubject(slices.DeleteFunc(ongoingErrors(v, cluster.CauseTooManyRequests, minRejections), logMatch.isPast))...)
	}
	return mergeBySubject(out)
}

// anyAPIResponds reports whether any API server responds to HTTP, ready or not.
func anyAPIResponds(v view.Cluster) bool {
	return slices.ContainsFunc(v.APIProbes(view.Direct), func(a view.APIProbe) bool { return a.API.Layer == cluster.LayerHTTP })
}

// rateOverloaded is certain if Salvor's own request was rejected and the logs agree. A rejection
// without log evidence may come from a short burst.
func rateOverloaded(v view.Cluster, s occurrence) (Confidence, []i18n.Text) {
	confidence, against := rateByLogAge(v, s)
	throttled := len(throttledRequests(v, s.subject)) > 0
	switch {
	case throttled && confidence == Likely:
		return Certain, nil
	case throttled:
		return Likely, []i18n.Text{i18n.Textf("Salvor sent each request only once; a short burst of load looks the same")}
	}
	return confidence, against
}

// The two situations in which findTokensRefused reports rejected tokens.
const keysAreStable, keysMayHaveChanged = true, false

// findTokensRefused returns a detector for API servers that reject ServiceAccount tokens. A rejected
// client retries at once, so old errors from a responding API server are ignored.
//
// With a wrong key, the list requests of CoreDNS and kube-proxy fail every minute on some API server,
// whereas a few errors come from a single old token. Once those pods have new tokens, even
// many errors come from other clients. settled selects which of the two situations to report.
func findTokensRefused(settled bool) func(view.Cluster) []occurrence {
	return func(v view.Cluster) []occurrence {
		refused := slices.DeleteFunc(logMatches(v, cluster.CauseTokenSignature), func(s logMatch) bool { return s.isPast() && apiResponds(v, s.host) })
		n := 0
		for _, s := range refused {
			n += s.recentCount()
		}
		if n < minRejectedTokens || keysSettled(v) != settled {
			return nil
		}
		return groupBySubject(refused)
	}
}

// tokenRenewalTime is twice the time in which a kubelet gives every pod a new token.
const tokenRenewalTime = 2 * time.Hour

// keysSettled reports whether the system's pods have tokens that are signed with the API servers' current key,
// which those read only at startup. Either the kubelets have renewed all tokens since, or the pods were replaced.
func keysSettled(v view.Cluster) (settled bool) {
	var oldestPod time.Time
	for _, h := range v.Facts.Hosts {
		if since := h.Node.Objects.Value.Workloads.Value.SystemPodsSince; !since.IsZero() && (oldestPod.IsZero() || since.Before(oldestPod)) {
			oldestPod = since
		}
	}
	for _, k := range kubeHosts(v) {
		if p, runs := k.facts.Running.Value["kube-apiserver"]; runs {
			settled = !p.Since.IsZero() && (k.now.Sub(p.Since) > tokenRenewalTime || oldestPod.After(p.Since))
			if !settled {
				return false
			}
		}
	}
	return settled
}
