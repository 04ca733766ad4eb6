package stories

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
)

func upgradeFixtures() []Fixture {
	return []Fixture{
		{Code: rules.UpgradeRunning, Uncaptured: needsLab, Break: func(w *World) { w.KubeadmRuns("m1") }},
		{Code: rules.UpgradeHalfDone, Uncaptured: needsLab, Break: func(w *World) { w.WithVersions().Upgraded("m1", "1.32.3", "kube-apiserver") }},
		{Code: rules.VersionSkew, Uncaptured: needsLab, Break: func(w *World) { w.WithVersions().Upgraded("m1", "1.32.3", "kubelet") }},
	}
}

// WithVersions makes each host a kubeadm node of Kubernetes 1.31.4, with etcd 3.5.21.
func (w *World) WithVersions() *World {
	nodes := w.WithPrograms().Facts.Config.Kubernetes.Nodes
	for i, m := range w.Facts.Config.Members {
		nodes[i].ControllerManager.StaticPod = "/etc/kubernetes/manifests/kube-controller-manager.yaml"
		w.Upgraded(m.Name, "3.5.21", "etcd").Upgraded(m.Name, "1.31.4", "kube-apiserver", "kube-controller-manager", "kube-scheduler", "kubelet")
	}
	return w
}

// Upgraded gives programs on a member's host a version.
func (w *World) Upgraded(n, version string, programs ...string) *World {
	if slices.Contains(programs, "kubelet") {
		w.Node(n).Versions = map[string]string{"kubelet": version}
	}
	for i := range w.Kube(n).Manifests.Value {
		if pod := &w.Kube(n).Manifests.Value[i].Pod.Value; slices.Contains(programs, pod.Name) {
			pod.Image = "registry.example/" + pod.Name + ":v" + version
		}
	}
	return w
}

// KubeadmRuns starts `kubeadm upgrade` on a member's host.
func (w *World) KubeadmRuns(n string) *World {
	w.Kube(n).Running.Value[cluster.KubeadmUpgrade] = cluster.ProcessInfo{PID: 4711}
	return w
}
