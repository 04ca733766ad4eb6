package stories

import (
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
)

func apiFixtures() []Fixture {
	logs := func(c rules.Code, component string, cause cluster.Cause) Fixture {
		return Fixture{Code: c, Break: func(w *World) { w.Logged("m2", component, cause, 60) }}
	}
	unready := func(w *World, failed ...string) {
		w.API("m2").Ready = cluster.Is(cluster.APIHealth{Status: 500, Failed: failed, Passed: 30})
	}
	failAtLayer := func(a *cluster.APIServer, l string) {
		a.Layer, a.Why = l, "connection refused"
		a.Live, a.Ready = cluster.Unknown[cluster.APIHealth]("not reached"), cluster.Unknown[cluster.APIHealth]("not reached")
	}
	return []Fixture{
		{Code: rules.APIDown, Break: func(w *World) { failAtLayer(w.API("m2"), cluster.LayerNone) }},
		{Code: rules.APIHangs, Break: func(w *World) { failAtLayer(w.API("m2"), cluster.LayerTLS) }},
		{Code: rules.APINotReady, Break: func(w *World) { unready(w, "informer-sync") }},
		{Code: rules.APIBadFlag, Break: func(w *World) {
			failAtLayer(w.API("m2"), cluster.LayerNone)
			w.Logged("m2", "kube-apiserver", cluster.CauseBadFlag, 3)
		}},
		{Code: rules.APIBadFlag, Break: func(w *World) {
			failAtLayer(w.API("m2"), cluster.LayerNone)
			w.NoLog("m2", "kube-apiserver").Exited("m2", "kube-apiserver", "Error", 1, 0.4)
		}},
		{Code: rules.APIEtcdUnreachable, Break: func(w *World) {
			failAtLayer(w.API("m2"), cluster.LayerNone)
			w.NoLog("m2", "kube-apiserver").Exited("m2", "kube-apiserver", "Error", 1, 20.6)
		}},
		{Code: rules.APIEtcdUnreachable, Break: func(w *World) {
			failAtLayer(w.API("m2"), cluster.LayerNone)
			w.Logged("m2", "kube-apiserver", cluster.CauseEtcdUnreachable, 3)
		}},
		logs(rules.APIOverloaded, "kube-controller-manager", cluster.CauseTooManyRequests),
		{Code: rules.APIOverloaded, Break: func(w *World) {
			a, unsaid := w.API("m2"), cluster.Unknown[cluster.APIHealth]("it answers with status 429 and does not say")
			a.Live, a.Ready, a.Refused = unsaid, unsaid, 429
		}},
		{Code: rules.APIOverloaded, Break: func(w *World) {
			w.Objects("m2").Nodes = cluster.WithReason(cluster.ReasonTooMany, cluster.Unknown[[]cluster.NodeState]("GET /api/v1/nodes: status 429: Too many requests, please try again later."))
		}},
		logs(rules.APICannotDecrypt, "kube-apiserver", cluster.CauseNoEncryptionKey),
		logs(rules.TokenRejected, "kube-apiserver", cluster.CauseTokenSignature),
		{Code: rules.TokenOutdated, Uncaptured: "needs API servers that have run for hours; the log lines are the same as for rejected tokens", Break: func(w *World) {
			for _, n := range []string{"m1", "m2", "m3"} {
				w.Started(n, "kube-apiserver", 48*time.Hour)
			}
			w.Logged("m2", "kube-apiserver", cluster.CauseTokenSignature, 60)
		}},
		logs(rules.WebhookDeadlock, "kube-apiserver", cluster.CauseWebhook),
		{Code: rules.AggregatedAPIDown, Break: func(w *World) {
			w.Logged("m2", "kube-apiserver", cluster.CauseAPIService, 60).EachObjects(func(o *cluster.APIObjects) { o.Unavailable = cluster.Known[cluster.Names]{} })
		}},
		logs(rules.FrontProxyRejected, "kube-apiserver", cluster.CauseFrontProxy),
		logs(rules.RVRegressed, "kubelet", cluster.CauseRVTooLarge).uncaptured("needs a kubelet or a controller from an older Kubernetes; in 1.36 they list again without logging an error"),
		logs(rules.ControllersFight, "kube-controller-manager", cluster.CauseObjectModified).uncaptured("needs a controller with a cache that stays stale for a long time"),
		logs(rules.RBACMissing, "kube-controller-manager", cluster.CauseForbiddenRBAC),
		logs(rules.ClientsUnauthorized, "kube-controller-manager", cluster.CauseUnauthorized),
		{Code: rules.BalancerDown, Break: func(w *World) {
			for _, n := range []string{"m1", "m2", "m3"} {
				failAtLayer(w.Balancer(n), cluster.LayerNone)
			}
		}},
		{Code: rules.BalancerUnready, Break: func(w *World) {
			w.Balancer("m1").Ready = cluster.Is(cluster.APIHealth{Status: 500, Failed: []string{"etcd"}})
			w.Balancer("m1").Certificate.Value.SHA256 = "sha-of-a-fourth-server"
		}},
		{Code: rules.BalancerOther, Break: func(w *World) { w.Balancer("m1").Certificate.Value.Issuer = "CN=another" }},
	}
}

// balancerFixtures returns the failures that only the coordinator's own probes show.
func balancerFixtures() []Fixture {
	cut := func(a *cluster.APIServer) {
		a.Layer, a.Why = cluster.LayerNone, "i/o timeout"
		a.Live, a.Ready = cluster.Unknown[cluster.APIHealth]("not reached"), cluster.Unknown[cluster.APIHealth]("not reached")
		a.Certificate = cluster.Unknown[cluster.Certificate]("none was shown")
	}
	return []Fixture{
		{Code: rules.BalancerNotFromUs, Uncaptured: needsBalancer, Break: func(w *World) { cut(w.CoordinatorBalancer()) }},
		{Code: rules.BalancerDown, Break: func(w *World) { // only the coordinator knows the address
			for _, n := range []string{"m1", "m2", "m3"} {
				w.Node(n).APIServers = w.Node(n).APIServers[:1]
			}
			cut(w.CoordinatorBalancer())
		}},
		{Code: rules.BalancerUnready, Break: func(w *World) {
			w.CoordinatorBalancer().Ready = cluster.Is(cluster.APIHealth{Status: 500, Failed: []string{"informer-sync"}})
			w.CoordinatorBalancer().Certificate.Value.SHA256 = "sha-of-a-fourth-server"
		}},
		{Code: rules.BalancerOther, Break: func(w *World) { w.CoordinatorBalancer().Certificate.Value.Issuer = "CN=another" }},
	}
}
