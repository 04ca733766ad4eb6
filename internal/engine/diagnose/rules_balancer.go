package diagnose

import (
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// Finding codes for the load balancer in front of the API servers.
const (
	BalancerDown      Code = "load-balancer-down"
	BalancerNotFromUs Code = "load-balancer-not-reached-from-here"
	BalancerUnready   Code = "load-balancer-sends-to-unready"
	BalancerOther     Code = "load-balancer-other-certificate"
)

// balancerRules detects problems with the load balancer in front of the API servers.
func balancerRules() []rule {
	return []rule{
		{
			code: BalancerDown, severity: Critical, needs: []Need{NeedAPIServers, NeedOutside},
			causes: []Code{AddressOnTwoHosts},
			find:   findBalancerDown, params: []string{"from", "layer", "why", "ready"},
			title: text{"Load balancer does not reach any API server", "负载均衡到不了任何 API server"},
			finding: text{
				"No API server is reachable through {subject} (from {from}; {layer}: {why}), but {ready} are ready when queried directly. Only the network path to them is broken.",
				"通过 {subject} 访问不到任何 API server（从 {from}；{layer}：{why}），而直接访问时有 {ready} 台就绪。有问题的只是通路。",
			},
			repair: text{
				"Repair the load balancer or the virtual IP. Meanwhile use an API server directly.",
				"修复负载均衡或 VIP。期间可以直接访问某台 API server。",
			},
			wrong: text{
				"Touching etcd or the API servers.",
				"去动 etcd 或 API server。",
			},
			references: []string{"kubernetes/kubeadm#2614", "lablabs/ansible-role-rke2#60"},
		},
		{
			code: BalancerNotFromUs, severity: Info, needs: []Need{NeedAPIServers, NeedOutside},
			causes: []Code{BalancerDown},
			find:   findBalancerNotFromUs, params: []string{"layer", "why"},
			transient: true,
			title:     text{"Load balancer cannot be reached from this host", "从本机访问不到负载均衡"},
			finding: text{
				"{subject}: from the host that Salvor runs on, the connection fails after the {layer} layer: {why}. The control plane nodes can reach it.",
				"{subject}：从运行 Salvor 的主机访问，{layer} 正常，之后：{why}。控制平面节点自己可以访问。",
			},
			repair: text{
				"Check name resolution, routes and firewalls between this host and the address. The cluster itself is not affected.",
				"检查本机到该地址的域名解析、路由和防火墙。集群本身没有问题。",
			},
			wrong: text{
				"Repairing the load balancer.",
				"去修负载均衡。",
			},
		},
		{
			code: BalancerUnready, severity: Warning, needs: []Need{NeedAPIServers, NeedOutside},
			causes: []Code{BalancerDown, APIOverloaded},
			find:   findBalancerUnready, params: []string{"from", "ready"},
			transient: true,
			title:     text{"Load balancer uses API servers that are not ready", "负载均衡把请求转发给未就绪的 API server"},
			finding: text{
				"{subject} forwarded a request from {from} to an API server that is not ready, although {ready} others are.",
				"{subject}（从 {from}）转发到了未就绪的 API server，而另有 {ready} 台就绪。",
			},
			repair: text{
				"Configure it to check /readyz over HTTPS on each API server, not only the TCP port.",
				"让它检查每台 API server 的 HTTPS /readyz，而不只是 TCP 端口。",
			},
			wrong: text{
				"Shortening its check intervals until it flaps.",
				"不断缩短检查间隔，直到反复切换。",
			},
			references: []string{"openshift/machine-config-operator#3339"},
		},
		{
			code: BalancerOther, severity: Warning, needs: []Need{NeedAPIServers, NeedOutside, NeedIdentity},
			causes: []Code{CADiffers},
			find:   findBalancerOther, params: []string{"certificate", "issuer"},
			title: text{"Load balancer leads to another control plane", "负载均衡指向了另一个控制平面"},
			finding: text{
				"{subject} presents a certificate from another CA: {certificate}, issued by {issuer}.",
				"{subject} 使用的是另一个 CA 的证书：{certificate}，由 {issuer} 签发。",
			},
			repair: text{
				"Check its backends, and whether another host has this address.",
				"检查它的后端，以及是否有其他主机使用了该地址。",
			},
			wrong: text{
				"Making clients trust the other CA.",
				"让客户端信任那个 CA。",
			},
		},
	}
}

// findBalancerDown finds load balancer URLs that lead to no API server, although one is ready when
// queried directly. A URL that only the coordinator cannot reach is not down.
func findBalancerDown(v view) []occurrence {
	var out []occurrence
	at := map[string]int{}
	for _, a := range v.balancers() {
		readyCount := v.readyAPIServers()
		if a.host == coordinatorName {
			if readyCount = 0; v.coordinatorReachesAPI() && !v.reachedFromHosts(a.api.URL) {
				readyCount = len(v.coordinatorProbes(true))
			}
		}
		why := a.api.Explain()
		if v.notAnAPIServer(a.api) {
			why = i18n.Textf("not an API server of this control plane: it presents certificate %s issued by %s, and has no /readyz", a.api.Certificate.Value.Subject, a.api.Certificate.Value.Issuer)
		} else if a.api.Layer == cluster.LayerHTTP {
			continue
		}
		if readyCount == 0 || v.isolated(a.host) && v.reachedFromHosts(a.api.URL) {
			continue
		}
		line := i18n.Textf("from %s: %s (%s): failed after the %s layer: %s", a.host, a.api.URL, a.api.Named, a.api.Layer, why)
		if i, seen := at[a.api.URL]; seen {
			out[i].evidence = append(out[i].evidence, line)
			continue
		}
		at[a.api.URL] = len(out)
		out = append(out, occurrence{a.api.URL, []any{a.host, a.api.Layer, why, readyCount},
			[]i18n.Text{i18n.Textf("API servers that are ready when queried directly: %d", readyCount), line}})
	}
	return out
}

// findBalancerNotFromUs finds load balancer URLs that the hosts can reach but the coordinator cannot,
// although it reaches the API servers directly. The cause is a firewall, DNS or routing.
func findBalancerNotFromUs(v view) []occurrence {
	var out []occurrence
	seen := map[string]bool{}
	for _, a := range v.coordinatorProbes(false) {
		if a.api.Layer == cluster.LayerHTTP || seen[a.api.URL] || !v.coordinatorReachesAPI() || !v.reachedFromHosts(a.api.URL) {
			continue
		}
		seen[a.api.URL] = true
		out = append(out, occurrence{a.api.URL, []any{a.api.Layer, a.api.Explain()},
			[]i18n.Text{i18n.Textf("from the coordinator: %s: failed after the %s layer: %s; the hosts can reach it, and the coordinator can reach the API servers directly", a.api.URL, a.api.Layer, a.api.Explain())}})
	}
	return out
}

// findBalancerUnready finds load balancers that forward to an API server that is not ready, although
// another one is.
func findBalancerUnready(v view) []occurrence {
	var out []occurrence
	for _, a := range v.balancers() {
		if a.api.Ready.OK && !a.api.Ready.Value.OK && v.readyAPIServers() > 0 && !v.notAnAPIServer(a.api) && v.mayBeUnreadyServer(a.api) {
			out = append(out, occurrence{a.api.URL, []any{a.host, v.readyAPIServers()},
				[]i18n.Text{i18n.Textf("from %s: %s/readyz returned %d (%s); ready API servers: %d", a.host, a.api.URL, a.api.Ready.Value.Status,
					strings.Join(a.api.Ready.Value.Failed, ", "), v.readyAPIServers())}})
		}
	}
	return merged(out)
}

// mayBeUnreadyServer reports whether a failed /readyz behind a load balancer can come from a
// server that should be out of rotation: one that is not ready when asked directly, was not
// asked, or is not in the configuration. Otherwise a ready server failed a single request,
// as happens on a busy cluster, and the load balancer is not at fault.
func (v view) mayBeUnreadyServer(answer cluster.APIServer) bool {
	direct := v.apis(true)
	unready := func(d apiView) bool { return d.api.Layer != cluster.LayerNone && !ready(d.api) }
	if len(direct) < len(v.facts.Config.APIServers()) || slices.ContainsFunc(direct, unready) {
		return true
	}
	return !slices.ContainsFunc(append(direct, v.coordinatorProbes(true)...), func(d apiView) bool {
		return d.api.Certificate.Value.SHA256 == answer.Certificate.Value.SHA256
	})
}

// findBalancerOther finds load balancer URLs that present a certificate from another CA, which means
// that another cluster responds there.
func findBalancerOther(v view) []occurrence {
	var out []occurrence
	for _, a := range append(v.apis(false), v.coordinatorProbes(false)...) {
		if c := a.api.Certificate; v.foreignIssuer(a.api) {
			out = append(out, occurrence{a.api.URL, []any{c.Value.Subject, c.Value.Issuer},
				[]i18n.Text{i18n.Textf("from %s: %s presents certificate %s issued by %s", a.host, a.api.URL, c.Value.Subject, c.Value.Issuer)}})
		}
	}
	return merged(out)
}
