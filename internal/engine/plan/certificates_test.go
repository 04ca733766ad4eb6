package plan_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/repair/certs"
)

func allHosts() []string { return []string{"cp-1", "cp-2", "cp-3", "worker-1"} }

// renewalFixture returns three control plane hosts with static pods and a worker, with their
// renewal tasks.
func renewalFixture() (cluster.Config, []certs.Task) {
	pod := func(name string) cluster.Component {
		return cluster.Component{StaticPod: "/etc/kubernetes/manifests/" + name + ".yaml"}
	}
	var c cluster.Config
	var tasks []certs.Task
	for _, name := range []string{"cp-1", "cp-2", "cp-3"} {
		c.Hosts = append(c.Hosts, cluster.Host{Name: name})
		c.Kubernetes.Nodes = append(c.Kubernetes.Nodes, cluster.Node{Host: name, API: "https://" + name + ":6443", Kubeconfig: "/etc/kubernetes/admin.conf",
			APIServer: pod("kube-apiserver"), ControllerManager: pod("kube-controller-manager"), Scheduler: pod("kube-scheduler")})
		tasks = append(tasks, certs.Task{Host: name, Files: []certs.Renewal{{Path: "/etc/kubernetes/pki/apiserver.crt"}}, Restart: []string{"kube-controller-manager", "kubelet"}})
	}
	c.Hosts = append(c.Hosts, cluster.Host{Name: "worker-1"})
	c.Kubernetes.Nodes = append(c.Kubernetes.Nodes, cluster.Node{Host: "worker-1"})
	return c, append(tasks, certs.Task{Host: "worker-1", From: "cp-1", Files: []certs.Renewal{{Path: "/etc/kubernetes/kubelet.conf"}}, Restart: []string{"kubelet"}})
}

// dependencies returns the steps that a step depends on, directly or indirectly.
func dependencies(p plan.Plan, id plan.StepID) []plan.StepID {
	s, _ := p.Step(id)
	out := slices.Clone(s.Needs)
	for _, n := range s.Needs {
		out = append(out, dependencies(p, n)...)
	}
	return out
}

// Nothing is restarted until all hosts have their new files. While the API is serving, hosts are
// restarted one at a time, and only the components that need it.
func TestRenewCertificates(t *testing.T) {
	cfg, tasks := renewalFixture()
	for _, how := range []plan.RestartMode{plan.RestartRolling, plan.RestartAll} {
		serving := how == plan.RestartRolling
		p, err := plan.RenewCertificates(cfg, tasks, allHosts(), how, "case-1")
		if err != nil {
			t.Fatal(err)
		}
		for _, s := range p.Steps {
			if !strings.HasPrefix(string(s.ID), "restart-") {
				continue
			}
			for _, file := range []plan.StepID{"renew-certificates@cp-1", "renew-certificates@cp-3", "renew-certificates@worker-1-from-cp-1"} {
				if !slices.Contains(dependencies(p, s.ID), file) {
					t.Errorf("serving %v: %s does not wait for %s", serving, s.ID, file)
				}
			}
		}
		if _, api := p.Step("restart-component@kube-apiserver.cp-2"); api == serving {
			t.Errorf("serving %v: the API server is restarted: %v", serving, api)
		}
		if waits := slices.Contains(dependencies(p, "restart-component@kube-controller-manager.cp-2"), "restart-kubelet@cp-1"); waits != serving {
			t.Errorf("serving %v: cp-2 waits for cp-1: %v", serving, waits)
		}
		if !slices.Contains(dependencies(p, "await-nodes@cp-1"), "restart-kubelet@worker-1") {
			t.Errorf("serving %v: the nodes are checked before the worker's kubelet has its certificate", serving)
		}
		var read plan.Plan
		if b, err := json.Marshal(p); err != nil || json.Unmarshal(b, &read) != nil || read.VerifyID() != nil {
			t.Errorf("the plan does not survive a JSON round trip: %v", err)
		}
	}
	if _, err := plan.RenewCertificates(cfg, nil, allHosts(), plan.RestartRolling, "case-1"); !errors.Is(err, plan.ErrNothingToDo) {
		t.Errorf("nothing to renew: got %v, want ErrNothingToDo", err)
	}
}

// If more than the certificates is wrong, a renewal replaces them and restarts nothing.
func TestRenewalWithoutRestarts(t *testing.T) {
	cfg, tasks := renewalFixture()
	p, err := plan.RenewCertificates(cfg, tasks, []string{"cp-1", "cp-2", "worker-1"}, plan.RestartNone, "case-1")
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range p.Steps {
		if k := string(s.Action.Kind()); !strings.HasSuffix(k, "-certificates") && k != "copy-files" {
			t.Errorf("unexpected step %s", s.ID)
		}
	}
	if len(p.Warnings) != 2 || !strings.Contains(p.Warnings[0].String(), "cp-3") || !strings.Contains(p.Warnings[1].String(), "salvor recover") {
		t.Errorf("got warnings %v, want one about cp-3 and one about salvor recover", p.Warnings)
	}
}

// A rollback restores the old files, and restarts nothing with them.
func TestRenewalRollback(t *testing.T) {
	cfg, tasks := renewalFixture()
	p, err := plan.RenewCertificates(cfg, tasks[:1], allHosts()[:1], plan.RestartRolling, "case-1")
	if err != nil {
		t.Fatal(err)
	}
	effects := map[plan.StepID]plan.Effect{}
	for _, s := range p.Steps {
		effects[s.ID] = plan.EffectApplied
	}
	back, err := plan.Rollback(p, cluster.Facts{}, effects, plan.Choices{Case: "case-2"})
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, s := range back.Steps {
		got = append(got, string(s.ID))
	}
	if d := cmp.Diff([]string{"return-certificates@cp-1"}, got); d != "" {
		t.Error(d)
	}
	if _, err := plan.Rollback(p, cluster.Facts{}, nil, plan.Choices{Case: "case-2"}); !errors.Is(err, plan.ErrIrreversible) {
		t.Errorf("rollback without effects: got %v, want ErrIrreversible", err)
	}
}

func TestRenewalRestartsKubeVIP(t *testing.T) {
	cfg, tasks := renewalFixture()
	tasks[0].Restart = append(tasks[0].Restart, certs.ProgramKubeVIP)
	tasks[1].Restart = append(tasks[1].Restart, certs.ProgramKubeVIP)
	p, err := plan.RenewCertificates(cfg, tasks, allHosts(), plan.RestartRolling, "case-1")
	second, _ := p.Step(plan.StepID("restart-unit@kube-vip." + tasks[1].Host))
	if firstRuns := plan.StepID("await-program@kube-vip." + tasks[0].Host); err != nil || len(p.Warnings) > 0 || !slices.Contains(second.Needs, firstRuns) {
		t.Errorf("got %+v, %v, %v; want a restart after %s", second, p.Warnings, err, firstRuns)
	}
	p, err = plan.RenewCertificates(cfg, tasks[:1], allHosts(), plan.RestartNone, "case-1")
	if want := "restart it on " + tasks[0].Host + ", one host"; err != nil || !strings.Contains(fmt.Sprint(p.Warnings), want) {
		t.Errorf("got %v, %v; want %q", p.Warnings, err, want)
	}
}
