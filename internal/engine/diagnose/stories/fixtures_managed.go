package stories

import (
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
)

func managedFixtures() []Fixture {
	fixture := func(code rules.Code, layer string, ready cluster.Known[cluster.APIHealth]) Fixture {
		return Fixture{Code: code, Uncaptured: "has no hosts to capture; TestIntegrationManagedDiagnose reproduces it", Break: func(w *World) {
			m := cluster.Managed{Server: "https://prod.example.com", Kubeconfig: "/etc/salvor/kubeconfig"}
			w.Facts = cluster.Facts{Format: w.Facts.Format, At: w.Facts.At, Config: cluster.Config{Cluster: "prod"}.WithManaged(m),
				Hosts: []cluster.HostFacts{{Name: cluster.ManagedHost, Reached: cluster.Is(cluster.HostInfo{Clock: w.Facts.At}), Node: cluster.NodeFacts{
					APIServers: []cluster.APIServer{{URL: m.Server, Direct: true, Layer: layer, Ready: ready}},
					Objects:    cluster.Unknown[cluster.APIObjects]("the API server was not reached"),
				}}}}
		}}
	}
	healthy := fixture("", cluster.LayerHTTP, cluster.Is(cluster.APIHealth{OK: true, Status: 200, Passed: 31}))
	return []Fixture{
		{Code: rules.ManagedReplaced, Uncaptured: "has no hosts to capture; TestIntegrationManagedClusterReplaced reproduces it", Break: func(w *World) {
			healthy.Break(w)
			w.Facts.Identity = cluster.Is(cluster.Identity{KubeSystemUID: "old", Backup: "20260101T000000Z-0a0a0a0a"})
			w.Facts.Hosts[0].Node.Objects = cluster.Is(cluster.APIObjects{System: cluster.Is("new")})
		}},
		fixture(rules.ManagedUnreachable, cluster.LayerNone, cluster.Known[cluster.APIHealth]{Why: "connection refused", Reason: cluster.ReasonRefused}),
		fixture(rules.ManagedCredentials, cluster.LayerHTTP, cluster.Known[cluster.APIHealth]{Why: "Unauthorized", Reason: cluster.ReasonLogin}),
		fixture(rules.ManagedNotReady, cluster.LayerHTTP, cluster.Is(cluster.APIHealth{Status: 500, Failed: []string{"etcd"}, Passed: 30})),
	}
}
