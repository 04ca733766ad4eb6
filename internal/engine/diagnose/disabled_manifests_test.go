package diagnose_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
)

// If all hosts have lost a manifest, only the configuration shows that it is missing.
func TestManifestMissingOnAllHosts(t *testing.T) {
	w := stories.HealthyControlPlane()
	for _, n := range []string{"m1", "m2", "m3"} {
		k := w.Kube(n)
		k.Manifests.Value = k.Manifests.Value[:3]
		w.Facts.Config.Kubernetes.Nodes = append(w.Facts.Config.Kubernetes.Nodes, cluster.Node{Host: "h" + n})
	}
	if d := diagnose.Diagnose(w.Facts); has(d.Findings, rules.ManifestMissing) {
		t.Error("got static-pod-manifest-missing, want none for a pod that is not configured")
	}
	for i := range w.Facts.Config.Kubernetes.Nodes {
		w.Facts.Config.Kubernetes.Nodes[i].Scheduler.StaticPod = "/etc/kubernetes/manifests/kube-scheduler.yaml"
	}
	d := diagnose.Diagnose(w.Facts)
	n := 0
	for _, f := range d.Findings {
		if f.Code == rules.ManifestMissing {
			n++
		}
	}
	if n != 3 || d.Scenario == diagnose.Healthy {
		t.Errorf("got %d missing manifests in scenario %s, want 3", n, d.Scenario)
	}
}

// An open case that has disabled pods takes precedence over all other findings.
func TestOpenCaseComesFirst(t *testing.T) {
	w := stories.HealthyControlPlane().Dead("m1", "m2", "m3")
	for _, n := range []string{"m1", "m2", "m3"} {
		k := w.Kube(n)
		kept := k.Manifests.Value[0]
		kept.Path = "/etc/kubernetes/manifests.salvor/etcd.yaml"
		k.Manifests.Value, k.DisabledManifests = k.Manifests.Value[1:], cluster.Is([]cluster.Manifest{kept})
		delete(k.Running.Value, "etcd")
	}
	openCaseFinding(t, w.Facts)

	// The same with units.
	w = stories.Serving().Dead("m1", "m2", "m3")
	for i := range w.Facts.Hosts {
		w.Facts.Hosts[i].Node.DisabledUnits = cluster.Is([]string{"/etc/systemd/system/etcd.service.d/90-salvor-fence.conf"})
	}
	if f := openCaseFinding(t, w.Facts); f.Subject != "hm1" || !strings.Contains(f.Text.String(), "keeps etcd.service on hm1") {
		t.Errorf("got %+v, want a finding about etcd.service on hm1", f)
	}
}

func openCaseFinding(t *testing.T, f cluster.Facts) rules.Finding {
	t.Helper()
	d := diagnose.Diagnose(f)
	if d.Next != "salvor case resume" || d.Cause == nil || d.Cause.Code != rules.LeftDisabled || has(d.Findings, rules.ManifestMissing) {
		t.Fatalf("got next %q, cause %+v and scenario %s, want to resume the case", d.Next, d.Cause, d.Scenario)
	}
	return d.Findings[slices.IndexFunc(d.Findings, func(f rules.Finding) bool { return f.Code == rules.LeftDisabled })]
}
