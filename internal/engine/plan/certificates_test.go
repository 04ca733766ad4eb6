package plan_test

import (
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/repair/certs"
)

func everybody() []string { return []string{"cp-1", "cp-2", "cp-3", "worker-1"} }

// planes is a control plane of three machines and a worker, all static pods.
func planes() (cluster.Config, []certs.Task) {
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

// before lists what comes before a step, directly or not.
func before(p plan.Plan, id plan.StepID) []plan.StepID {
	s, _ := p.Step(id)
	out := slices.Clone(s.Needs)
	for _, n := range s.Needs {
		out = append(out, before(p, n)...)
	}
	return out
}

// TestRenewCertificates: nothing is restarted before all machines have their new files;
// while an API server serves, one machine comes after the other, and only what has to.
func TestRenewCertificates(t *testing.T) {
	cfg, tasks := planes()
	for _, how := range []plan.Restarts{plan.OneByOne, plan.Together} {
		serving := how == plan.OneByOne
		p, err := plan.RenewCertificates(cfg, tasks, everybody(), how, "case-1")
		if err != nil {
			t.Fatal(err)
		}
		for _, s := range p.Steps {
			if !strings.HasPrefix(string(s.ID), "restart-") {
				continue
			}
			for _, file := range []plan.StepID{"renew-certificates@cp-1", "renew-certificates@cp-3", "renew-certificates@worker-1-from-cp-1"} {
				if !slices.Contains(before(p, s.ID), file) {
					t.Errorf("serving %v: %s does not wait for %s", serving, s.ID, file)
				}
			}
		}
		if _, api := p.Step("restart-component@kube-apiserver.cp-2"); api == serving {
			t.Errorf("serving %v: the API server is restarted: %v", serving, api)
		}
		if waits := slices.Contains(before(p, "restart-component@kube-controller-manager.cp-2"), "restart-kubelet@cp-1"); waits != serving {
			t.Errorf("serving %v: cp-2 waits for cp-1: %v", serving, waits)
		}
		if !slices.Contains(before(p, "await-nodes@cp-1"), "restart-kubelet@worker-1") {
			t.Errorf("serving %v: the nodes are judged before the worker's kubelet has its certificate", serving)
		}
		var read plan.Plan
		if b, err := json.Marshal(p); err != nil || json.Unmarshal(b, &read) != nil || read.Intact() != nil {
			t.Errorf("it is not read as it was written: %v", err)
		}
	}
	if _, err := plan.RenewCertificates(cfg, nil, everybody(), plan.OneByOne, "case-1"); !errors.Is(err, plan.ErrNothingToDo) {
		t.Errorf("nothing to renew: %v", err)
	}
}

// TestARenewalThatStartsNothing: where more is wrong than certificates, a renewal replaces
// them and leaves every program as it is.
func TestARenewalThatStartsNothing(t *testing.T) {
	cfg, tasks := planes()
	p, err := plan.RenewCertificates(cfg, tasks, []string{"cp-1", "cp-2", "worker-1"}, plan.None, "case-1")
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range p.Steps {
		if k := string(s.Action.Kind()); !strings.HasSuffix(k, "-certificates") && k != "copy-files" {
			t.Errorf("%s is done", s.ID)
		}
	}
	if len(p.Warnings) != 2 || !strings.Contains(p.Warnings[0].String(), "cp-3") || !strings.Contains(p.Warnings[1].String(), "salvor recover") {
		t.Errorf("warned of %v", p.Warnings)
	}
}

// TestARenewalIsTakenBack: the old files return, and nothing is started with them.
func TestARenewalIsTakenBack(t *testing.T) {
	cfg, tasks := planes()
	p, err := plan.RenewCertificates(cfg, tasks[:1], everybody()[:1], plan.OneByOne, "case-1")
	if err != nil {
		t.Fatal(err)
	}
	effects := map[plan.StepID]plan.Effect{}
	for _, s := range p.Steps {
		effects[s.ID] = plan.EffectHad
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
	if _, err := plan.Rollback(p, cluster.Facts{}, nil, plan.Choices{Case: "case-2"}); !errors.Is(err, plan.ErrNoWayBack) {
		t.Errorf("nothing was done: %v", err)
	}
}
