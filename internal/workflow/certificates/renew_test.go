package certificates

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/repair/certs"
	"github.com/salvor-project/salvor/internal/workflow"
)

// If only the certificates are wrong, an unresponsive etcd with intact data is restarted, because
// it may be in the kubelet's crash backoff. One that responds, or whose data is gone, is left
// alone.
func TestCompleteTasks(t *testing.T) {
	cfg := cluster.Config{Hosts: []cluster.Host{{Name: "cp-1"}, {Name: "cp-2"}}, Members: []cluster.Member{{Name: "m1", Host: "cp-1"}, {Name: "m2", Host: "cp-2"}}}
	heard := certs.HostReport{Host: "cp-1", List: &certs.List{Ports: []certs.Port{{Program: "etcd"}}}}
	silent := certs.HostReport{Host: "cp-2", List: &certs.List{}}
	for _, k := range []struct {
		how  plan.RestartMode
		m2   cluster.State
		want bool
	}{
		{plan.RestartRolling, cluster.StateStopped, false}, {plan.RestartAll, cluster.StateStopped, true},
		{plan.RestartAll, cluster.StateLost, false}, {plan.RestartAll, cluster.StateReverted, false}, {plan.RestartNone, cluster.StateStopped, false},
	} {
		now := diagnose.Diagnosis{Members: []diagnose.MemberState{{Name: "m1", State: cluster.StateNoQuorum}, {Name: "m2", State: k.m2}}}
		tasks := completeTasks(cfg, []certs.HostReport{heard, silent}, now, []certs.Task{{Host: "cp-1"}, {Host: "cp-2", Restart: []string{"kubelet"}}}, k.how)
		if len(tasks[0].Restart) > 0 || slices.Contains(tasks[1].Restart, "etcd") != k.want {
			t.Errorf("%+v: got tasks %+v", k, tasks)
		}
	}
	// A component that still serves an old certificate is restarted, even if no certificate is due.
	silent.Ports = []certs.Port{{Program: "kube-scheduler", File: "/x", Outdated: true}}
	if tasks := completeTasks(cfg, []certs.HostReport{heard, silent}, diagnose.Diagnosis{}, nil, plan.RestartRolling); len(tasks) != 1 || !slices.Equal(tasks[0].Restart, []string{"kube-scheduler"}) {
		t.Errorf("old certificate: got tasks %+v, want a restart of kube-scheduler", tasks)
	}
}

// A renewal starts nothing if the diagnosis finds more than a certificate problem.
func TestRenewalRestartsAndRefusals(t *testing.T) {
	for scenario, want := range map[string]plan.RestartMode{"certs-expired": plan.RestartAll, "majority-lost": plan.RestartNone, "all-lost": plan.RestartNone, "stopped": plan.RestartNone} {
		if got := restartMode(nil, diagnose.Diagnose(stories.Named(scenario).World.Facts)); got != want {
			t.Errorf("%s: %v, want %v", scenario, got, want)
		}
	}
	held := diagnose.Diagnosis{Findings: []rules.Finding{{Code: rules.LeftDisabled}}}
	if err := renewalRefusal(certs.Decision{Tasks: []certs.Task{{}}}, held); !errors.Is(err, plan.ErrRefused) {
		t.Errorf("components disabled by a case: got %v, want ErrRefused", err)
	}
	for want, err := range map[error]error{workflow.ErrUnobserved: noneDue(1, 1), plan.ErrRefused: noneDue(0, 1), ErrNoneDue: noneDue(0, 0)} {
		if !errors.Is(err, want) {
			t.Errorf("%v, want %v", err, want)
		}
	}
}

// The command for an unreachable worker fetches the file that the plan issues for it.
func TestFetchCertificateCommand(t *testing.T) {
	cfg := cluster.Config{Hosts: []cluster.Host{{Name: "cp-1", Via: cluster.ViaSSH, Address: "ops@10.0.0.11"}, {Name: "w-1"}}}
	cfg.Kubernetes.Nodes = []cluster.Node{{Host: "cp-1", API: "https://10.0.0.11:6443"}, {Host: "w-1"}}
	file := certs.Renewal{Path: "/var/lib/kubelet/pki/kubelet-client-current.pem", CommonName: "system:node:w-1"}
	p, err := plan.RenewCertificates(cfg, []certs.Task{{Host: "w-1", From: "cp-1", Unreachable: true, Files: []certs.Renewal{file}}}, []string{"cp-1"}, plan.RestartRolling, "case-1")
	if err != nil {
		t.Fatal(err)
	}
	got := FetchCertificateCommand(p, "w-1")
	if !strings.Contains(got, "ssh ops@10.0.0.11 sudo cat ") || !strings.Contains(got, "/case-1/issued-for-w-1/") || !strings.HasSuffix(got, " && systemctl restart kubelet") {
		t.Errorf("got %q", got)
	}
	for _, s := range p.Steps {
		if s.Host == "w-1" {
			t.Errorf("unexpected step on the unreachable host: %+v", s)
		}
	}
	p.Config.Hosts[0].Address = "10.0.0.11:2222"
	if got := FetchCertificateCommand(p, "w-1"); !strings.Contains(got, "ssh -p 2222 root@10.0.0.11 ") {
		t.Errorf("with a port: %q", got)
	}
	if other := FetchCertificateCommand(p, "cp-1"); other != "" {
		t.Errorf("cp-1: got %q, want no command", other)
	}
}
