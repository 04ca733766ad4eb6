package plan_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
	"github.com/salvor-project/salvor/internal/engine/plan"
)

// order formats a plan's steps, with a bar before each step that depends on the previous one.
func order(p plan.Plan, err error) (text string) {
	if err != nil {
		return err.Error()
	}
	for i, s := range p.Steps {
		if i > 0 && slices.Contains(s.Needs, p.Steps[i-1].ID) {
			text += " |"
		}
		text += " " + string(s.ID)
	}
	return text
}

func TestPowerStepOrder(t *testing.T) {
	unit := cluster.Component{Systemd: "u"}
	cfg := cluster.Config{Hosts: []cluster.Host{{Name: "c"}, {Name: "e"}, {Name: "w"}}, Members: []cluster.Member{{Name: "c", Host: "c"}, {Name: "e", Host: "e"}},
		Kubernetes: cluster.ControlPlane{Nodes: []cluster.Node{{Host: "c", APIServer: unit, Scheduler: unit}, {Host: "w"}}}}
	o := plan.Shutdown{BootSessions: map[string]action.BootSession{"c": {}, "e": {}, "w": {}}, Through: "c", StatefulPods: map[string][]string{"w": {"db"}}, SystemPods: map[string][]string{"w": {"csi"}}}
	for got, want := range map[string]string{
		order(plan.PowerOff(cfg, o, "x")): "cordon@c | halt@kubelet.c halt@kubelet.w | halt@kube-scheduler.c | halt-pods@stateless.c halt-pods@stateless.w | halt-pods@stateful.w | " +
			"halt-pods@system.w | halt@kube-apiserver.c | halt@etcd.c halt@etcd.e | switch-off@c switch-off@e switch-off@w",
		order(plan.Reboot(cfg, o, []string{"w", "e"}, "x")):                                 "await-nodes@w | await-pods@w | await-quorum@c.before.e await-quorum@e.before.e | halt@etcd.e | switch-off@e | await-boot@e | wake@e | await-quorum@e.after",
		order(plan.PowerOn(cfg, nil, "", "x")):                                              "await-boot@w | wake@w await-api@c | cordon@lift.c | await-nodes@c | await-quorum@c.after await-quorum@e.after",
		order(plan.Fence(cfg, []string{"c"}, map[string]action.RunHook{"e": {}}, "w", "x")): "run-hook@e | fence-component@kube-apiserver.c fence-component@kube-scheduler.c stop-member@c",
	} {
		if !strings.HasSuffix(got, want) {
			t.Errorf("got %s\nwant suffix %s", got, want)
		}
	}
	for _, o.Force = range []bool{true, false} {
		p, _ := plan.PowerOff(cfg, o, "x")
		for wave, want := range map[plan.StepID]string{"stateless": "[db csi]", "stateful": "[csi]", "system": "[]"} {
			if s, _ := p.Step("halt-pods@" + wave + ".w"); fmt.Sprint(s.Action.(action.HaltPods).Except) != want || s.Optional != o.Force || p.Forced() != o.Force {
				t.Errorf("forced %t: got %+v, want Except %s", o.Force, s, want)
			}
		}
	}
}

// Only a missing quorum stops a power-on. A host that stays down or a full disk does not.
func TestPowerOnToleratesFailures(t *testing.T) {
	cfg := kubeadm(stories.Serving()).Facts.Config
	on, _ := plan.PowerOn(cfg, nil, "", "x")
	boot, _ := on.Step("await-boot@hm1")
	quorum, _ := on.Step("await-quorum@m1.after")
	off, _ := plan.PowerOff(cfg, plan.Shutdown{BootSessions: map[string]action.BootSession{"hm1": {}}}, "x")
	if !boot.Optional || quorum.Optional || !on.ToleratesFullDisks() || off.ToleratesFullDisks() {
		t.Errorf("want an optional boot, a required quorum, and full disks tolerated only by power-on; got\n%+v\n%+v", boot, quorum)
	}
}
