package stories

import (
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
)

func hazardFixtures() []Fixture {
	hazard := func(c rules.Code, set func(*cluster.Hazards)) Fixture {
		return Fixture{Code: c, Break: func(w *World) { set(w.Restore()) }}
	}
	two := cluster.Names{Count: 2, First: []string{"a", "b"}}
	return []Fixture{
		hazard(rules.HazardEncryption, func(h *cluster.Hazards) {
			h.Encrypted = []cluster.EncryptedWith{{Provider: "aescbc", Key: "key2", Values: 9, Example: "/registry/secrets/a/b", Configured: cluster.Is(false), Opened: cluster.Known[bool]{OK: true, Why: "no key"}}}
		}),
		hazard(rules.HazardEssentials, func(h *cluster.Hazards) { h.Missing = []string{"/registry/namespaces/default"} }),
		hazard(rules.HazardCA, func(h *cluster.Hazards) { h.Authority = cluster.Is("digest-of-another") }),
		hazard(rules.HazardTokens, func(h *cluster.Hazards) {
			h.TokensSigned = cluster.Known[bool]{OK: true, Why: "signed with another key"}
		}),
		hazard(rules.HazardWebhook, func(h *cluster.Hazards) {
			h.Webhooks = []cluster.Webhook{{Object: "MutatingWebhookConfiguration/kruise", Name: "mpod.kb.io", Service: "kruise-system/kruise", Intercepts: []string{"pods"}}}
		}),
		hazard(rules.HazardLeases, func(h *cluster.Hazards) { h.MasterLeases = append(h.MasterLeases, unknownAddress) }),
		{Code: rules.HazardNodes, Break: func(w *World) {
			w.Facts.Config.Kubernetes.Nodes = []cluster.Node{{Host: "hm1"}, {Host: "hm9"}}
			w.Restore()
		}},
		hazard(rules.HazardVolumes, func(h *cluster.Hazards) { h.Volumes = two }),
		hazard(rules.HazardJobs, func(h *cluster.Hazards) { h.Jobs = two }),
		hazard(rules.HazardGroups, func(h *cluster.Hazards) { h.RemovedAPIs = two }).uncaptured("needs data that a Kubernetes before 1.32 has written"),
		hazard(rules.HazardDeleting, func(h *cluster.Hazards) { h.Deleting = two }),
		{Code: rules.HazardOtherCluster, Break: func(w *World) {
			w.Restore().System = "another"
			w.Snapshot(60)
			s := &w.Facts.Hosts[0].Snapshots[1]
			s.Path, s.Device, s.Hazards, s.Size = "/b/older.db", 9, cluster.Is(goodHazards()), 1<<20
		}},
		{Code: rules.HazardNewer, Break: func(w *World) {
			w.Restore()
			w.Facts.Hosts[0].Snapshots[0].DB.Value.ClusterVersion = "3.6.0"
			for _, n := range []string{"m1", "m2", "m3"} {
				w.Member(n).Process.Value.Version = "3.5.21"
			}
		}},
		{Code: rules.HazardAdmin, Break: func(w *World) {
			w.Restore().Admins = []string{"Group/system:masters"}
			c := w.Cert("m1", "kubeconfig")
			c.Path, c.Certificate.Value.Subject = "/etc/kubernetes/admin.conf", "CN=kubernetes-admin,O=kubeadm:cluster-admins"
		}},
		hazard(rules.HazardPolicies, func(h *cluster.Hazards) { h.Policies = two }),
		hazard(rules.HazardConverters, func(h *cluster.Hazards) { h.UnconvertibleCRDs = two }),
		hazard(rules.HazardUnserved, func(h *cluster.Hazards) { h.Unserved = two }),
		hazard(rules.HazardAggregated, func(h *cluster.Hazards) { h.Aggregated = two }),
		hazard(rules.HazardHolders, func(h *cluster.Hazards) { h.Leases = two }),
		hazard(rules.HazardAttachments, func(h *cluster.Hazards) { h.Attachments = two }),
		hazard(rules.HazardAutoscalers, func(h *cluster.Hazards) { h.Autoscalers = two }),
		hazard(rules.HazardGitOps, func(h *cluster.Hazards) { h.GitOps = two }),
		hazard(rules.HazardStores, func(h *cluster.Hazards) {
			h.OtherStores = []string{"API server: --etcd-servers-overrides=/events#https://e:2379"}
		}),
		hazard(rules.HazardExternal, func(h *cluster.Hazards) { h.External = two }),
		{Code: rules.HazardRevision, Break: func(w *World) {
			w.Restore()
			w.Witness(4_000)
		}},
		hazard(rules.HazardCaches, func(*cluster.Hazards) {}).uncaptured(needsLab),
		hazard(rules.HazardKubelets, func(*cluster.Hazards) {}),
		hazard(rules.HazardDataPlane, func(h *cluster.Hazards) { h.DataPlane = []string{"daemonsets/kube-system/kube-proxy"} }),
		{Code: rules.HazardQuota, Break: func(w *World) {
			w.Restore()
			w.Facts.Hosts[0].Snapshots[0].DB.Value.Size = 2 << 30
		}},
		{Code: rules.HazardPods, Uncaptured: needsRuntime, Break: func(w *World) {
			w.Facts.Config.Kubernetes.Nodes = []cluster.Node{{Host: "hm1"}, {Host: "hm2"}, {Host: "hm3"}}
			w.Restore().Pods = map[string][]string{"hm1": {"11111111"}}
			w.Node("m2").Pods.Value[0].UID = "99999999-made-since"
		}},
		hazard(rules.HazardDangling, func(h *cluster.Hazards) { h.Dangling = two }),
	}
}
