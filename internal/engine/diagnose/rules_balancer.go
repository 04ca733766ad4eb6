package diagnose

import (
	"fmt"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// The codes of the load balancer before the API servers.
const (
	BalancerDown      Code = "load-balancer-down"
	BalancerNotFromUs Code = "load-balancer-not-reached-from-here"
	BalancerUnready   Code = "load-balancer-sends-to-unready"
	BalancerOther     Code = "load-balancer-other-certificate"
)

// balancerRules are the load balancer before the API servers.
func balancerRules() []rule {
	return []rule{
		{
			code: BalancerDown, severity: Critical, needs: []Need{NeedAPIServers, NeedOutside},
			causes: []Code{AddressOnTwoHosts},
			find:   findBalancerDown, gives: []string{"from", "layer", "why", "ready"},
			title: text{"Load balancer does not reach any API server", "负载均衡到不了任何 API server"},
			finding: text{
				"{subject} leads to no API server (from {from}; {layer}: {why}), but {ready} are ready when asked directly. Only the way to them is broken.",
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
			find:   findBalancerNotFromUs, gives: []string{"layer", "why"},
			passing: true,
			title:   text{"Load balancer cannot be reached from this machine", "从本机访问不到负载均衡"},
			finding: text{
				"{subject}: from the machine that Salvor runs on, {layer} works, then: {why}. The control-plane nodes themselves reach it.",
				"{subject}：从运行 Salvor 的机器访问，{layer} 正常，之后：{why}。控制面节点自己可以访问。",
			},
			repair: text{
				"Check name resolution, routes and firewalls between this machine and the address. For the cluster nothing is wrong.",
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
			find:   findBalancerUnready, gives: []string{"from", "ready"},
			passing: true,
			title:   text{"Load balancer uses API servers that are not ready", "负载均衡把请求转发给未就绪的 API server"},
			finding: text{
				"{subject} led (from {from}) to an API server that is not ready, while {ready} others are.",
				"{subject}（从 {from}）转发到了未就绪的 API server，而另有 {ready} 台就绪。",
			},
			repair: text{
				"Let it check HTTPS /readyz of each API server, not only the TCP port.",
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
			find:   findBalancerOther, gives: []string{"certificate", "issuer"},
			title: text{"Load balancer leads to another control plane", "负载均衡指向了另一个控制面"},
			finding: text{
				"{subject} shows a certificate of another CA: {certificate}, issued by {issuer}.",
				"{subject} 使用的是另一个 CA 的证书：{certificate}，由 {issuer} 签发。",
			},
			repair: text{
				"Check its backends, and whether another machine has this address.",
				"检查它的后端，以及是否有其他机器使用了该地址。",
			},
			wrong: text{
				"Making clients trust the other CA.",
				"让客户端信任那个 CA。",
			},
		},
	}
}

// findBalancerDown finds addresses that lead to no API server although one is
// ready when it is asked directly. One that machines reach and the coordinator
// does not is not down.
func findBalancerDown(v view) []sighting {
	var out []sighting
	at := map[string]int{}
	for _, a := range v.balancers() {
		alive := v.serving()
		if a.host == here {
			if alive = 0; v.seesOutside() && !v.reachedInside(a.api.URL) {
				alive = len(v.outside(true))
			}
		}
		why := a.api.Why
		if v.strange(a.api) {
			why = fmt.Sprintf("no API server of this control plane: it shows %s of %s, and knows no /readyz", a.api.Certificate.Value.Subject, a.api.Certificate.Value.Issuer)
		} else if a.api.Layer == cluster.LayerHTTP {
			continue
		}
		if alive == 0 || v.cutOff(a.host) && v.reachedInside(a.api.URL) {
			continue
		}
		line := fmt.Sprintf("from %s: %s (%s): %s works, then: %s", a.host, a.api.URL, a.api.Named, a.api.Layer, why)
		if i, told := at[a.api.URL]; told {
			out[i].evidence = append(out[i].evidence, line)
			continue
		}
		at[a.api.URL] = len(out)
		out = append(out, sighting{a.api.URL, []any{a.host, a.api.Layer, why, alive},
			[]string{fmt.Sprintf("asked directly, %d API server(s) are ready", alive), line}})
	}
	return out
}

// findBalancerNotFromUs finds addresses that the machines reach and the
// coordinator, which reaches the API servers themselves, does not: a firewall,
// a name or a route between.
func findBalancerNotFromUs(v view) []sighting {
	var out []sighting
	told := map[string]bool{}
	for _, a := range v.outside(false) {
		if a.api.Layer == cluster.LayerHTTP || told[a.api.URL] || !v.seesOutside() || !v.reachedInside(a.api.URL) {
			continue
		}
		told[a.api.URL] = true
		out = append(out, sighting{a.api.URL, []any{a.api.Layer, a.api.Why},
			[]string{fmt.Sprintf("from the coordinator: %s: %s works, then: %s; the machines reach it, and the coordinator reaches API servers directly", a.api.URL, a.api.Layer, a.api.Why)}})
	}
	return out
}

// findBalancerUnready finds that a load balancer leads to an API server that
// says of itself that it is not ready, although another one is.
func findBalancerUnready(v view) []sighting {
	var out []sighting
	for _, a := range v.balancers() {
		if a.api.Ready.OK && !a.api.Ready.Value.OK && v.serving() > 0 && !v.strange(a.api) && v.mayBeUnreadyServer(a.api) {
			out = append(out, sighting{a.api.URL, []any{a.host, v.serving()},
				[]string{fmt.Sprintf("from %s: %s/readyz says %d (%s); %d API server(s) are ready", a.host, a.api.URL, a.api.Ready.Value.Status,
					strings.Join(a.api.Ready.Value.Failed, ", "), v.serving())}})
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
	return !slices.ContainsFunc(append(direct, v.outside(true)...), func(d apiView) bool {
		return d.api.Certificate.Value.SHA256 == answer.Certificate.Value.SHA256
	})
}

// findBalancerOther finds an address behind which a certificate is shown that
// no API server of this control plane has: another cluster answers there.
func findBalancerOther(v view) []sighting {
	var out []sighting
	for _, a := range append(v.apis(false), v.outside(false)...) {
		if c := a.api.Certificate; v.foreignIssuer(a.api) {
			out = append(out, sighting{a.api.URL, []any{c.Value.Subject, c.Value.Issuer},
				[]string{fmt.Sprintf("from %s: %s shows %s of %s", a.host, a.api.URL, c.Value.Subject, c.Value.Issuer)}})
		}
	}
	return merged(out)
}
