package stories

import (
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
)

// objectFixtures returns the failures that show in the objects of a serving API.
func objectFixtures() []Fixture {
	each := func(c rules.Code, change func(*cluster.APIObjects)) Fixture {
		return Fixture{Code: c, Break: func(w *World) { w.EachObjects(change) }}
	}
	notReady := func(o *cluster.APIObjects, names ...string) {
		for i, n := range o.Nodes.Value {
			if slices.Contains(names, n.Name) {
				o.Nodes.Value[i].Ready, o.Nodes.Value[i].Why = false, "NodeStatusUnknown: Kubelet stopped posting node status."
			}
		}
	}
	two := cluster.Is(cluster.Names{Count: 2, First: []string{"a", "b"}})
	return []Fixture{
		each(rules.NodesDown, func(o *cluster.APIObjects) { notReady(o, "hm1", "hm2", "worker-1") }),
		each(rules.NodesNotReady, func(o *cluster.APIObjects) { notReady(o, "worker-1") }),
		each(rules.PVCsLost, func(o *cluster.APIObjects) { o.LostClaims = two }),
		each(rules.EssentialsMissing, func(o *cluster.APIObjects) { o.Missing = two }),
		each(rules.QuarantineLong, func(o *cluster.APIObjects) { o.Quarantine = two }),
		each(rules.ForceInKubeadm, func(o *cluster.APIObjects) { o.KubeadmForces = cluster.Is(true) }),
		each(rules.NamespaceDeleted, func(o *cluster.APIObjects) { o.Namespaces = cluster.Is([]string{"default", "kube-system"}) }),
		each(rules.CRDDeleted, func(o *cluster.APIObjects) { o.Definitions = cluster.Is([]string{}) }),
		each(rules.NamespaceStuck, func(o *cluster.APIObjects) { o.Terminating = two }),
		each(rules.AggregatedAPIDown, func(o *cluster.APIObjects) { o.Unavailable = two }),
		each(rules.HookBackendDown, func(o *cluster.APIObjects) { o.FailClosedWebhooks.Value[0].BackendReady = false }),
		each(rules.EndpointsStale, func(o *cluster.APIObjects) { o.Endpoints.Value = append(o.Endpoints.Value, "10.9.9.9") }),
		each(rules.EndpointsStale, func(o *cluster.APIObjects) { o.Endpoints.Value = o.Endpoints.Value[:2] }),
		{Code: rules.LeadersDisagree, Uncaptured: "needs API servers on separate etcd clusters in the lab", Break: func(w *World) { w.Objects("m3").Leases.Value[0].Holder = "hm3_c" }},
		{Code: rules.LeadersDisagree, Break: func(w *World) { w.Objects("m3").Leases.Value[1].Renewed = observedAt().Add(-time.Hour) }},
		each(rules.LeaseUnrenewed, func(o *cluster.APIObjects) { o.Leases.Value[0].Renewed = observedAt().Add(-5 * time.Minute) }),
		{Code: rules.PhantomPods, Uncaptured: needsRuntime, Break: func(w *World) {
			w.Node("m2").Pods.Value = append(w.Node("m2").Pods.Value, cluster.RunningPod{Namespace: "default", Name: "ghost", UID: "22222222-x", Created: observedAt().Add(-time.Hour)})
		}},
	}
}
