package plan_test

import (
	"slices"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
	"github.com/salvor-project/salvor/internal/engine/plan"
)

const kubeletConf = "/etc/kubernetes/kubelet.conf"

// behindBalancer makes the kubelets on the members' hosts use the load balancer.
func behindBalancer(w *stories.World, members ...string) *stories.World {
	w.Facts.Config.Kubernetes.LoadBalancer = "https://10.0.0.100:6443"
	for _, m := range members {
		w.Kube(m).Configs = []cluster.KubeConfig{{Path: kubeletConf, Server: cluster.Is(w.Facts.Config.Kubernetes.LoadBalancer)}}
	}
	return w
}

// bypasses returns the hosts on which a plan begins a bypass, and those on which it ends one.
func bypasses(p plan.Plan) (begun, ended []string) {
	for _, s := range p.Steps {
		kubelet, _ := s.Action.(action.RestartKubelet)
		unit, _ := s.Action.(action.RestartUnit)
		if !kubelet.Bypass.IsZero() || !unit.Bypass.IsZero() {
			begun = append(begun, s.Host)
		}
		if kubelet.EndsBypass {
			ended = append(ended, s.Host)
		}
	}
	return begun, ended
}

func TestRebuildBypassesTheBalancerUntilTheAPIIsBack(t *testing.T) {
	const begin, end = "restart-kubelet@hm3-bypass", "restart-kubelet@hm3"
	w := behindBalancer(onlyM3Survives(), "m3")
	p := kubePlan(t, w)
	if begun, ended := bypasses(p); !slices.Equal(begun, []string{"hm3"}) || !slices.Equal(ended, begun) {
		t.Fatalf("got bypasses on %v that end on %v, want only hm3", begun, ended)
	}
	first, _ := p.Step(begin)
	last, _ := p.Step(end)
	if got := first.Action.(action.RestartKubelet).Bypass; got != (action.Bypass{Kubeconfig: kubeletConf, Server: "https://10.0.0.3:6443"}) {
		t.Errorf("got %+v, want the node's own API server", got)
	}
	if !comesAfter(p, "start-member@m3", begin) || !comesAfter(p, end, "await-api@hm3") {
		t.Errorf("got %s; want the bypass before etcd starts, and its end after the API is back", stepsInOrder(p))
	}
	if group := first.Action.Traits().Group; group == "" || last.Action.Traits().Group != group || !slices.Contains(last.Needs, begin) {
		t.Error("a resume would not repeat both restarts in their order")
	}
	for effect, want := range map[plan.Effect][]string{plan.EffectNone: nil, plan.EffectApplied: {"hm3"}} {
		effects := map[plan.StepID]plan.Effect{"stop-member@m3": plan.EffectApplied, begin: effect}
		back, err := plan.Rollback(p, w.Facts, effects, plan.Choices{Case: "back"})
		if begun, ended := bypasses(back); err != nil || begun != nil || !slices.Equal(ended, want) {
			t.Errorf("effect %q: got the rollback %s, %v; want it to end the bypass on %v", effect, stepsInOrder(back), err, want)
		}
	}
}

func TestRepairBypassesTheBalancerOnlyWhileNoAPIServerWorks(t *testing.T) {
	for _, c := range []struct{ broken, want []string }{{[]string{"m1", "m2"}, nil}, {[]string{"m1", "m2", "m3"}, []string{"hm1"}}} {
		w := behindBalancer(stories.HealthyControlPlane().WithPrograms().BadManifest(c.broken...), "m1", "m2", "m3")
		p, err := repairOf(w, true)
		if begun, ended := bypasses(p); err != nil || !slices.Equal(begun, c.want) || !slices.Equal(ended, c.want) {
			t.Fatalf("%v broken: got bypasses on %v that end on %v, %v; want %v", c.broken, begun, ended, err, c.want)
		}
		effects := map[plan.StepID]plan.Effect{}
		for _, s := range p.Steps {
			effects[s.ID] = plan.EffectApplied
		}
		back, err := plan.Rollback(p, w.Facts, effects, plan.Choices{Case: "back"})
		if begun, _ := bypasses(back); err != nil || begun != nil {
			t.Errorf("%v broken: got a rollback that leaves a bypass on %v, %v", c.broken, begun, err)
		}
		if !comesAfter(back, "restart-unit@kubelet.hm1", "edit-files@hm1") {
			t.Errorf("%v broken: got the rollback %s, want the files back before the restart", c.broken, stepsInOrder(back))
		}
	}
}
