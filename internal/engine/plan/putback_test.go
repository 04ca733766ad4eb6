package plan_test

import (
	"slices"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/repair/hostfiles"
)

// A kubelet starts a manifest as soon as it appears, so the pod's other files must already be
// there. Hosts are restored one at a time.
func TestManifestsAreRestoredLast(t *testing.T) {
	files := []hostfiles.Entry{
		{Path: "/etc/kubernetes/manifests/etcd.yaml"}, {Path: "/etc/kubernetes/pki/etcd/ca.crt"},
		{Path: "/etc/kubernetes/manifests/kube-apiserver.yaml"}, {Path: "/etc/kubernetes/admin.conf"},
	}
	given := slices.Clone(files)
	p, err := plan.PutBack(stories.Serving().Facts.Config, []plan.HostFiles{{Host: "hm1", Files: files, HasKubelet: true}, {Host: "hm2", Files: files}}, "c")
	if err != nil {
		t.Fatal(err)
	}
	var puts int
	for i, s := range p.Steps {
		if i > 0 && !slices.Contains(s.Needs, p.Steps[i-1].ID) {
			t.Errorf("%s does not wait for %s", s.ID, p.Steps[i-1].ID)
		}
		put, ok := s.Action.(action.PutFiles)
		if !ok {
			continue
		}
		puts++
		if want := []hostfiles.Entry{files[1], files[3], files[0], files[2]}; !slices.Equal(put.Files, want) {
			t.Errorf("%s: got %v, want %v", s.ID, put.Files, want)
		}
	}
	if puts != 2 || len(p.Steps) != 3 || !slices.Equal(files, given) {
		t.Errorf("got %d steps, %d of which write files, and the input %v; want 3, 2 and an unchanged input", len(p.Steps), puts, files)
	}
}

// HoldBack disables everything on one host, and touches no other.
func TestHoldBackDisablesWholeHost(t *testing.T) {
	cfg := stories.Serving().Facts.Config
	pod := cluster.Component{StaticPod: "/etc/kubernetes/manifests/pod.yaml"}
	cfg.Kubernetes.Nodes = []cluster.Node{{Host: "hm1", APIServer: pod}, {Host: "hm3", APIServer: pod}}
	p, err := plan.HoldBack(cfg, "hm3", "c")
	var steps []plan.StepID
	for _, s := range p.Steps {
		steps = append(steps, s.ID)
	}
	if want := []plan.StepID{"fence-component@kube-apiserver.hm3", "stop-member@m3"}; err != nil || !slices.Equal(steps, want) {
		t.Errorf("got %v, %v; want %v", steps, err, want)
	}
}
