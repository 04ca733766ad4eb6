package stories

import "github.com/salvor-project/salvor/internal/base/cluster"

// WithWorkloads adds pods that reach Services and DNS to each host.
func (w *World) WithWorkloads() *World {
	w.EachObjects(func(o *cluster.APIObjects) {
		o.Workloads = cluster.Is(cluster.Workloads{HasPods: true, UsesPodNetwork: true,
			ServiceIP: cluster.NodeRequest{Address: "10.96.0.1:443"}, DNS: cluster.NodeRequest{Address: "10.96.0.10"},
			DNSService: "kube-system/kube-dns", DNSPods: cluster.Is([]cluster.NodeRequest{{Address: "10.244.1.2", Node: o.Nodes.Value[0].Name}})})
	})
	return w
}

// EachWorkloads changes what every host has seen of the workloads.
func (w *World) EachWorkloads(change func(*cluster.Workloads)) *World {
	w.EachObjects(func(o *cluster.APIObjects) { change(&o.Workloads.Value) })
	return w
}

// DNSCrashes makes the DNS pods exit because of their configuration.
func (w *World) DNSCrashes() *World {
	return w.EachWorkloads(func(x *cluster.Workloads) {
		x.DNS.Error, x.DNSPods.Value = "connection refused", []cluster.NodeRequest{}
		x.AddOns = []cluster.AddOnPod{{Link: cluster.LinkDNS, Pod: "kube-system/coredns-6f6b679f8f-x2v9k", Failure: "CrashLoopBackOff",
			Error: "/etc/coredns/Corefile:13 - Error during parsing: Unknown directive 'proxy'"}}
	})
}
