package stories

import (
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
)

func nodeFixtures() []Fixture {
	down := func(s *cluster.ServiceFacts) {
		s.Active, s.Sub = "failed", "failed"
		s.Process, s.Answers = cluster.Is(false), cluster.Known[bool]{OK: true, Why: "connection refused"}
	}
	manifests := func(w *World) *[]cluster.Manifest { return &w.Kube("m2").Manifests.Value }
	return []Fixture{
		{Code: rules.KubeletDown, Break: func(w *World) { down(&w.Kube("m2").Kubelet.Value) }},
		{Code: rules.KubeletRefuses, Break: func(w *World) {
			down(&w.Kube("m2").Kubelet.Value)
			w.Logged("m2", "kubelet", cluster.CauseSwap, 4)
		}},
		{Code: rules.RuntimeDown, Break: func(w *World) { down(&w.Kube("m2").Runtime.Value) }},
		{Code: rules.RuntimeDown, Break: func(w *World) { // the process runs, but its socket is missing
			w.Kube("m2").Runtime.Value.Answers = cluster.Known[bool]{OK: true, Why: "no such file"}
		}},
		{Code: rules.RuntimeDBDamaged, Break: func(w *World) {
			w.Logged("m2", "containerd", cluster.CauseRuntimeDB, 2)
			w.Kube("m2").Runtime.Value.Answers = cluster.Is(false)
		}},
		{Code: rules.SandboxReserved, Uncaptured: needsRuntime, Break: func(w *World) { w.Logged("m2", "kubelet", cluster.CauseSandboxReserved, 2) }},
		{Code: rules.ImageMissing, Break: func(w *World) {
			w.Logged("m2", "kubelet", cluster.CauseImage, 2)
			delete(w.Kube("m2").Running.Value, "kube-scheduler")
		}},
		{Code: rules.ImageMissing, Break: func(w *World) {
			w.Image("m2", "kube-scheduler").Present = false
			delete(w.Kube("m2").Running.Value, "kube-scheduler")
		}},
		{Code: rules.ImageMissing, Break: func(w *World) {
			w.Image("m2", cluster.SandboxImage).Present = false
			w.Logged("m2", "kubelet", cluster.CauseImage, 2)
			delete(w.Kube("m2").Running.Value, "kube-scheduler")
		}},
		{Code: rules.ManifestBroken, Break: func(w *World) { (*manifests(w))[1].Pod = cluster.Unknown[cluster.StaticPod]("yaml: line 3") }},
		{Code: rules.RunsOtherFlags, Uncaptured: needsRuntime, Break: func(w *World) {
			w.Kube("m2").Running.Value["kube-apiserver"] = cluster.ProcessInfo{PID: 7, Command: []string{"kube-apiserver", "--v=2", "--insecure-port=0"}}
		}},
		{Code: rules.ManifestDuplicate, Break: func(w *World) {
			bak := (*manifests(w))[1]
			bak.Path += ".bak"
			*manifests(w) = append(*manifests(w), bak)
		}},
		{Code: rules.ManifestMissing, Break: func(w *World) { *manifests(w) = (*manifests(w))[:3] }},
		{Code: rules.LeftDisabled, Break: func(w *World) {
			k := w.Kube("m2")
			kept := k.Manifests.Value[3]
			kept.Path = "/etc/kubernetes/manifests.salvor/kube-scheduler.yaml"
			k.Manifests.Value, k.DisabledManifests, k.ManifestsDisabledBy = k.Manifests.Value[:3], cluster.Is([]cluster.Manifest{kept}), "20261121-031502-prod-k3f9"
		}},
		{Code: rules.ForceLeft, Uncaptured: "covered with real files and a real etcd by the workflow tests and the demo", Break: func(w *World) {
			w.Member("m2").Start = cluster.Is(cluster.NextStart{Forced: []string{"/etc/etcd.env"}})
		}},
		{Code: rules.DataNotMounted, Uncaptured: needsRuntime, Break: func(w *World) {
			w.Member("m2").Start = cluster.Is(cluster.NextStart{DataDir: "/var/lib/other", Unmounted: true})
		}},
		{Code: rules.StartDeletes, Uncaptured: "covered with real files by the tests of package startup", Break: func(w *World) {
			w.Member("m2").Start = cluster.Is(cluster.NextStart{Deletes: []string{"rm -rf /d/m2"}})
		}},
		{Code: rules.NodeReset, Uncaptured: "covered with real files by the tests of package startup; a whole host needs the lab", Break: func(w *World) { w.Gone("m2").Reset("m2") }},
		{Code: rules.StartsElsewhere, Uncaptured: "covered with real files by the tests of package startup", Break: func(w *World) { w.Member("m2").Start = cluster.Is(cluster.NextStart{UnexpectedDir: "/var/lib/other"}) }},
		{Code: rules.ManifestFiles, Break: func(w *World) { (*manifests(w))[1].Pod.Value.Missing = []string{"/etc/kubernetes/enc.yaml"} }},
		{Code: rules.ControllersDown, Uncaptured: needsLab, Break: func(w *World) { delete(w.Kube("m2").Running.Value, "kube-scheduler") }},
	}
}
