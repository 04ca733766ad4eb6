package diagnose

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// The codes of what an API server has to ask and cannot reach.
const (
	HookBackendDown    Code = "webhook-backend-down"
	WebhookDeadlock    Code = "webhook-deadlock"
	AggregatedAPIDown  Code = "aggregated-api-down"
	FrontProxyRejected Code = "front-proxy-rejected"
)

// webhookRules are webhooks and aggregated APIs: what an API server has to ask and cannot reach.
func webhookRules() []rule {
	return []rule{
		{
			code: HookBackendDown, severity: Warning, needs: []Need{NeedObjects},
			find: findHookBackends, gives: []string{"count", "names"},
			rate: rateHooks, passing: true,
			title: text{"Webhook with failurePolicy Fail has no backend", "failurePolicy 为 Fail 的 webhook 没有后端"},
			finding: text{
				"{count} webhooks have failurePolicy Fail, and no endpoint of their Service is ready: {names}. What they match cannot be created or changed.",
				"{count} 个 webhook 的 failurePolicy 为 Fail，而其 Service 没有就绪的端点：{names}。它们匹配的对象无法创建或修改。",
			},
			repair: text{
				"Save the webhook configuration and set failurePolicy to Ignore: that works, webhooks are not asked about webhook configurations. Start the backend, then put the configuration back.",
				"保存 webhook 配置，把 failurePolicy 设为 Ignore：这不会被拦截，webhook 配置本身不经过 webhook。启动后端之后，再恢复配置。",
			},
			wrong: text{
				"Installing the operator again while its own webhook blocks it; deleting its CRDs.",
				"在 operator 被自己的 webhook 阻塞时重装它；删除它的 CRD。",
			},
			messages:   []string{"failed calling webhook … no endpoints available for service \"…\""},
			references: []string{"openkruise/kruise#343", "kyverno/kyverno#16177"},
		},
		{
			code: WebhookDeadlock, severity: Critical, needs: []Need{NeedLogs},
			causes: []Code{HookBackendDown},
			find:   findDeadlock, gives: []string{"component", "line"},
			rate: rateSign, passing: true,
			title: text{"Unreachable webhook blocks objects", "webhook 无法访问，阻塞了对象创建"},
			finding: text{
				"{subject}: {component} refuses objects because a webhook does not answer: {line}. The webhook's own pods may be among them.",
				"{subject}：webhook 无应答，{component} 因此拒绝创建对象：{line}。被拒绝的可能就包括该 webhook 自己的 Pod。",
			},
			repair: text{
				"Save the webhook configuration, then set its failurePolicy to Ignore or delete it: that works, webhooks are not asked about webhook configurations. Start the backend, then put the configuration back.",
				"先保存 webhook 配置，再把 failurePolicy 设为 Ignore 或删除该配置：这不会被拦截，webhook 配置本身不经过 webhook。启动后端之后，再恢复配置。",
			},
			wrong: text{
				"Uninstalling the operator or its CRDs while it is blocked: the webhook stays, the objects are gone.",
				"在阻塞时卸载 operator 或它的 CRD：webhook 还在，对象却没了。",
			},
			messages:   []string{"failed calling webhook … service \"…\" not found", "failed calling webhook … no endpoints available", "failed calling webhook … context deadline exceeded"},
			references: []string{"openkruise/kruise#634", "cozystack/cozystack#3125", "kubernetes/kubernetes#112765"},
		},
		{
			code: AggregatedAPIDown, severity: Warning, needs: []Need{NeedLogs, NeedObjects},
			causes: []Code{FrontProxyExpired, FrontProxyDiffers},
			find:   findAggregated, gives: []string{"component", "line"},
			rate: rateAggregated, passing: true,
			title: text{"Aggregated API does not answer", "聚合 API 无应答"},
			finding: text{
				"{subject}: an aggregated API does not answer: {line}. Discovery, garbage collection and the deletion of namespaces stop.",
				"{subject}：聚合 API 无应答：{line}。API 发现、垃圾回收和命名空间删除都会停住。",
			},
			repair: text{
				"Repair its backend, or delete the APIService for now.",
				"修复它的后端，或暂时删除该 APIService。",
			},
			wrong: text{
				"Removing the finalizers of namespaces.",
				"去掉命名空间的 finalizer。",
			},
			messages: []string{"failing or missing response from https://…", "FailedDiscoveryCheck"},
		},
		{
			code: FrontProxyRejected, severity: Warning, needs: []Need{NeedLogs},
			causes: []Code{FrontProxyExpired, FrontProxyDiffers},
			find:   findRepeated(cluster.SaidFrontProxy), gives: []string{"component", "line"},
			rate: rateSign, passing: true,
			title: text{"Aggregated API refuses the front-proxy certificate", "聚合 API 拒绝 front-proxy 证书"},
			finding: text{
				"{subject}: the front-proxy certificate is refused: {line}.",
				"{subject}：front-proxy 证书被拒绝：{line}。",
			},
			repair: text{
				"Use the same front-proxy CA on all control-plane nodes, then restart the pods behind the aggregated API.",
				"让所有控制面节点使用同一个 front-proxy CA，然后重启聚合 API 后端的 Pod。",
			},
			wrong: text{
				"Restarting only metrics-server.",
				"只重启 metrics-server。",
			},
			messages: []string{"x509: certificate signed by unknown authority (… \"front-proxy-ca\")"},
		},
	}
}

// webhookName is a webhook as a list tells it.
func webhookName(w cluster.Webhook) string {
	maybe := ""
	if w.Conditions {
		maybe = "; " + mayNotMatch
	}
	return fmt.Sprintf("%s (%s → %s%s)", w.Object, strings.Join(w.Hits, "+"), w.Service, maybe)
}

// mayNotMatch marks webhooks whose conditions are expressions, which Salvor does
// not evaluate.
const mayNotMatch = "may not match (matchConditions)"

// rateHooks is certain only where some webhook has no conditions.
func rateHooks(_ view, s sighting) (Confidence, []string) {
	for _, e := range s.evidence {
		if !strings.HasSuffix(e, mayNotMatch) {
			return Certain, nil
		}
	}
	return Likely, []string{mayNotMatch + ": their expressions, not evaluated here, may let everything pass"}
}

// webhookEvidence says what a webhook stands in the way of, and how much.
func webhookEvidence(w cluster.Webhook) string {
	line := fmt.Sprintf("%s: webhook %s fails closed, asks service %s for %s", w.Object, w.Name, w.Service, strings.Join(w.Hits, ", "))
	if w.Namespaces.Count > 0 {
		line += fmt.Sprintf("; it takes in %d namespaces (%s) with %d stored pods", w.Namespaces.Count, some(w.Namespaces.First), w.Pods)
	}
	if w.Own {
		line += "; its own backend's namespace is among them, so the backend cannot start either"
	}
	if !w.Backend {
		line += "; no endpoint of its service is ready"
	}
	if w.Conditions {
		line += "; " + mayNotMatch
	}
	return line
}

// findHookBackends finds webhooks that fail closed and whose backend has no
// endpoint that is ready.
func findHookBackends(v view) []sighting {
	for _, o := range v.objects() {
		if !o.Closed.OK {
			continue
		}
		s := sighting{subject: "kubernetes"}
		var list []string
		for _, w := range o.Closed.Value {
			if !w.Backend {
				list = append(list, webhookName(w))
				s.evidence = append(s.evidence, o.URL+": "+webhookEvidence(w))
			}
		}
		if len(list) == 0 {
			return nil
		}
		s.args = []any{len(list), some(list)}
		return []sighting{s}
	}
	return nil
}

// findDeadlock finds webhooks that could not be asked. One that the API does not
// have any more stands in nobody's way.
func findDeadlock(v view) []sighting {
	var out []said
	for _, s := range v.said(cluster.SaidWebhook) {
		if !v.hookGone(s.sign.Names) && !v.hookBack(s) {
			out = append(out, s)
		}
	}
	return gatherSigns(out)
}

// routed is how long an endpoint that is ready may take to be reached through its service.
const routed = 15 * time.Second

// longestBackoff is a little over the 1,000 s that a controller waits at most before it tries again
// (client-go: util/workqueue/default_rate_limiters.go).
const longestBackoff = 17 * time.Minute

// hookBack tells that a webhook which could not be asked is there again, as after every
// start of a cluster: its backend became ready since, the line is of that start, or nobody has
// complained for longer than controllers wait. Without a backend the line holds.
func (v view) hookBack(s said) bool {
	told, over := false, s.old() && v.ofAStart(s) || !s.sign.Last.IsZero() && s.now.Sub(s.sign.Last) > longestBackoff
	for _, o := range v.objects() {
		told = told || o.Closed.OK
		if i := slices.IndexFunc(o.Closed.Value, func(w cluster.Webhook) bool { return slices.Contains(s.sign.Names, w.Name) }); o.Closed.OK && i >= 0 {
			w := o.Closed.Value[i]
			return w.Backend && (over || !s.sign.Last.IsZero() && s.sign.Last.Before(w.Changed.Add(routed)))
		}
	}
	return told && len(s.sign.Names) > 0 && over
}

// hookGone tells that the webhook which a line names is in no list of an API
// server, and that one has told.
func (v view) hookGone(named []string) bool {
	told := false
	for _, o := range v.objects() {
		if told = told || o.Hooks.OK; slices.ContainsFunc(named, func(name string) bool { return slices.Contains(o.Hooks.Value, name) }) {
			return false
		}
	}
	return len(named) > 0 && told
}

// findAggregated finds aggregated APIs that do not answer: as the API says it,
// and as logs do unless it says that all are available.
func findAggregated(v view) []sighting {
	told := objectNames(func(o cluster.APIObjects) cluster.Known[cluster.Names] { return o.Unavailable }, "not available:")(v)
	if len(told) == 0 && slices.ContainsFunc(v.objects(), func(o objectsView) bool { return o.Unavailable.OK }) {
		return nil
	}
	for i := range told {
		told[i].args = []any{"kube-apiserver", told[i].args[1]}
	}
	return append(told, gatherSigns(v.said(cluster.SaidAPIService))...)
}

// rateAggregated: what the API says of itself is certain.
func rateAggregated(v view, s sighting) (Confidence, []string) {
	if s.subject == "kubernetes" {
		return Certain, nil
	}
	return rateSign(v, s)
}
