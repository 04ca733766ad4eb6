package diagnose

import (
	"fmt"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// The codes of requests that API servers refuse.
const (
	APIOverloaded Code = "apiserver-overloaded"
	TokenRejected Code = "service-account-tokens-rejected"
	TokenOutdated Code = "service-account-token-outdated"
)

// apiRequestRules are requests that API servers refuse.
func apiRequestRules() []rule {
	return []rule{
		{
			code: APIOverloaded, severity: Critical, needs: []Need{NeedLogs, NeedAPIServers, NeedObjects},
			causes: []Code{OutOfMemory, APICannotDecrypt, APIEtcdUnreachable},
			find:   findOverloaded, gives: []string{"who", "line"},
			rate: rateOverloaded, passing: true,
			title: text{"API server refuses requests (429)", "API server 过载，拒绝请求（429）"},
			finding: text{
				"{subject}: the API server answers requests of {who} with 429 ({line}): it gets more of them than it lets in.",
				"{subject}：API server 以 429 拒绝了 {who} 的请求（{line}）：请求量超过了它允许的并发。",
			},
			repair: text{
				"Find out who asks: apiserver_flowcontrol_rejected_requests_total by flow schema (`kubectl get --raw /metrics`), or the audit log by user agent. Pause that client: an operator that lists everything, a crash-looping agent, a script. Give it a flow schema and a priority level of its own with few seats (API Priority and Fairness). After an outage, or where API servers run out of memory: close the load balancer and let them back in one at a time, each only when the last one is ready and quiet, with more memory for a while; every start lists everything again.",
				"先找出是谁在请求：按 flow schema 查看 apiserver_flowcontrol_rejected_requests_total（`kubectl get --raw /metrics`），或按 user agent 查审计日志。暂停该客户端：全量 LIST 的 operator、不断崩溃重启的 agent、脚本。为它单独设置 flow schema 和并发较小的优先级（API Priority and Fairness）。如果是故障之后，或 API server 因内存不足退出：先关闭负载均衡，再逐台放入，前一台就绪并平稳后再放下一台，并暂时增加内存；每次启动都会重新全量 LIST。",
			},
			wrong: text{
				"Restarting all API servers at once: every client lists everything again. Restoring a snapshot: no data is lost, and it makes everybody list again, too. Raising --max-requests-inflight without the memory for it, or switching off Priority and Fairness: then the control plane's own requests are refused as well.",
				"同时重启所有 API server：所有客户端都会重新全量 LIST。恢复快照：数据没有丢，而且同样会让所有客户端重新 LIST。内存不够就调高 --max-requests-inflight，或关闭 Priority and Fairness：控制面自己的请求也会被拒绝。",
			},
			messages:   []string{"the server has received too many requests and has asked us to try again later", "429 Too Many Requests", "Too many requests, please try again later."},
			references: []string{"kubernetes/kubernetes#65954", "kubernetes/kubernetes#96082"},
		},
		{
			code: TokenRejected, severity: Critical, needs: []Need{NeedLogs},
			causes: []Code{SAKeyDiffers, SAKeyPairBroken, ClockSkew},
			find:   findTokensRefused(false), gives: []string{"component", "line"},
			rate: rateSign, passing: true,
			title: text{"ServiceAccount tokens are refused", "ServiceAccount token 被拒绝"},
			finding: text{
				"{subject}: {component} refuses ServiceAccount tokens: {line}. CNI, CoreDNS and kube-proxy fail first.",
				"{subject}：{component} 拒绝 ServiceAccount token：{line}。CNI、CoreDNS、kube-proxy 会最先失败。",
			},
			repair: text{
				"Put the old sa.key and sa.pub back, or give the API servers the old sa.pub as a second --service-account-key-file.",
				"放回旧的 sa.key 和 sa.pub，或把旧的 sa.pub 作为第二个 --service-account-key-file 传给 API server。",
			},
			wrong: text{
				"Deleting all token Secrets.",
				"删除所有 token Secret。",
			},
			messages: []string{"invalid bearer token, invalid signature, no keys found", "go-jose: error in cryptographic primitive"},
		},
		{
			code: TokenOutdated, severity: Warning, needs: []Need{NeedLogs},
			causes: []Code{SAKeyDiffers, SAKeyPairBroken},
			find:   findTokensRefused(true), gives: []string{"component", "line"},
			rate: rateSign, passing: true,
			title: text{"Somebody keeps using a token of another key", "有客户端仍在使用其他密钥签发的 token"},
			finding: text{
				"{subject}: {component} refuses a ServiceAccount token again and again: {line}. The API servers have had their keys for hours, so it is no token that a kubelet renews.",
				"{subject}：{component} 反复拒绝某个 ServiceAccount token：{line}。API server 的密钥已数小时未变，因此它不是由 kubelet 自动续期的 token。",
			},
			repair: text{
				"Give a new token to whoever keeps one in a Secret or a kubeconfig: a CI runner, a dashboard, a pod of Kubernetes before 1.21. The API server's audit log has its address, with status 401.",
				"为把 token 存在 Secret 或 kubeconfig 里的客户端换新 token：CI runner、dashboard、Kubernetes 1.21 之前的 Pod。API server 的审计日志中状态为 401 的记录有它的地址。",
			},
			wrong: text{
				"Changing sa.key or sa.pub: then every pod's token is refused.",
				"更换 sa.key 或 sa.pub：那样所有 Pod 的 token 都会被拒绝。",
			},
			messages: []string{"invalid bearer token, invalid signature, no keys found"},
		},
	}
}

// tooMany is the HTTP status of an answer to one request too many.
const tooMany = 429

// turnedAway gives what Salvor's own questions to a machine's API server met that
// had no room for them.
func (v view) turnedAway(host string) []string {
	var out []string
	for _, a := range v.apis(true) {
		if a.host == host && a.api.Layer == cluster.LayerHTTP && a.api.Refused == tooMany {
			out = append(out, fmt.Sprintf("%s/readyz: status 429", a.api.URL))
		}
	}
	for _, o := range v.objects() {
		for _, u := range objectsFact(o.APIObjects) {
			if o.host == host && u.reason == cluster.ReasonTooMany {
				out = append(out, u.why)
			}
		}
	}
	return out
}

// findOverloaded finds API servers that answer and turn requests away: Salvor's
// own now, or those of kubelet, controllers and scheduler, which ask ten times
// before they say a word, and again every minute.
func findOverloaded(v view) []sighting {
	var out []sighting
	for _, h := range v.facts.Hosts {
		if refused := v.turnedAway(h.Name); len(refused) > 0 {
			out = append(out, sighting{h.Name, []any{"Salvor", "status 429"}, refused})
		}
	}
	if v.anyAnswers() {
		out = append(out, gatherSigns(slices.DeleteFunc(v.goingOn(cluster.SaidTooManyRequests, refusals), said.past))...)
	}
	return merged(out)
}

// anyAnswers tells whether any API server answers HTTP, ready or not.
func (v view) anyAnswers() bool {
	return slices.ContainsFunc(v.apis(true), func(a apiView) bool { return a.api.Layer == cluster.LayerHTTP })
}

// rateOverloaded is certain where Salvor met now what the logs tell of; what it
// met alone may be a burst of a second.
func rateOverloaded(v view, s sighting) (Confidence, []string) {
	confidence, against := rateSign(v, s)
	met := len(v.turnedAway(s.subject)) > 0
	switch {
	case met && confidence == Likely:
		return Certain, nil
	case met:
		return Likely, []string{"Salvor asked each thing once: a burst of a second looks the same"}
	}
	return confidence, against
}

// findTokensRefused finds API servers that refuse the tokens of service accounts.
// Who is refused asks again at once: what one that answers has not said lately is
// past, such as the last tokens that another key has signed. With a wrong key
// every list of CoreDNS and kube-proxy is refused each minute, by whichever API server;
// a few lines are somebody with an old token. So are many, once the keys have settled.
func findTokensRefused(settled bool) func(view) []sighting {
	return func(v view) []sighting {
		refused := slices.DeleteFunc(v.said(cluster.SaidTokenSignature), func(s said) bool { return s.past() && v.apiAnswers(s.host) })
		n := 0
		for _, s := range refused {
			n += s.lately()
		}
		if n < manyTokens || v.keysSettled() != settled {
			return nil
		}
		return gatherSigns(refused)
	}
}

// tokensRenewed is twice the time after which a kubelet has given every pod a new token.
const tokensRenewed = 2 * time.Hour

// keysSettled tells that the API servers that run have signed every token that kubelets renew.
// They read their keys when they start.
func (v view) keysSettled() (settled bool) {
	for _, k := range v.kubes() {
		if p, runs := k.facts.Running.Value["kube-apiserver"]; runs {
			if settled = !p.Since.IsZero() && k.now.Sub(p.Since) > tokensRenewed; !settled {
				return false
			}
		}
	}
	return settled
}
