package diagnose_test

import (
	"slices"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
)

// A member can be started as long as the runtime has the images of its own pod.
func TestOtherPodsImageDoesNotBlockMember(t *testing.T) {
	for _, c := range []struct {
		pod  string
		want diagnose.Scenario
	}{{"kube-scheduler", diagnose.Stopped}, {"etcd", diagnose.Blocked}, {cluster.SandboxImage, diagnose.Blocked}} {
		w := stories.HealthyControlPlane().Dead("m1", "m2", "m3")
		for _, n := range []string{"m1", "m2", "m3"} {
			for _, pod := range []string{"etcd", "kube-scheduler"} {
				delete(w.Kube(n).Running.Value, pod)
			}
			images := slices.Clone(w.Kube(n).Images.Value)
			for i := range images {
				images[i].Present = !slices.Contains(images[i].For, c.pod)
			}
			w.Kube(n).Images.Value = images
		}
		d := diagnose.Diagnose(w.Facts)
		if !has(d.Findings, rules.ImageMissing) || d.Scenario != c.want {
			t.Errorf("without the image of %s: got %s with %v, want %s", c.pod, d.Scenario, codesOf(d), c.want)
		}
	}
}

// An old log line, or one about another pod, does not prevent a member from being started.
func TestRunningPodHasItsImage(t *testing.T) {
	w := stories.HealthyControlPlane().Dead("m2")
	w.Logged("m2", "kubelet", cluster.CauseImage, 2)
	signs := w.Node("m2").Logs
	for i := range signs {
		for j := range signs[i].Signs.Value {
			signs[i].Signs.Value[j].Names = cluster.NamesInLogLine(cluster.CauseImage, `pod="kube-system/kube-apiserver-hm2"`)
		}
	}
	delete(w.Kube("m2").Running.Value, "etcd")
	d := diagnose.Diagnose(w.Facts)
	if has(d.Findings, rules.ImageMissing) || d.Scenario != diagnose.Stopped {
		t.Errorf("running pod: got %s, want stopped without image-missing", d.Scenario)
	}
	delete(w.Kube("m2").Running.Value, "kube-apiserver")
	if d := diagnose.Diagnose(w.Facts); !has(d.Findings, rules.ImageMissing) {
		t.Error("stopped pod: got no finding, want image-missing")
	}
}
