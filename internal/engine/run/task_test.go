package run

import (
	"errors"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/repair/certs"
)

// A full disk on one host does not keep the others from getting new certificates. The run continues
// without a member only while the others have a quorum.
func TestTaskContinuesWithoutOneHost(t *testing.T) {
	var cfg cluster.Config
	var tasks []certs.Task
	var hosts []string
	for _, name := range []string{"a", "b", "c"} {
		cfg.Hosts = append(cfg.Hosts, cluster.Host{Name: name})
		cfg.Members = append(cfg.Members, cluster.Member{Name: name, Host: name})
		tasks = append(tasks, certs.Task{Host: name, Files: []certs.Renewal{{Path: "/x.crt"}}, Restart: []string{"etcd"}})
		hosts = append(hosts, name)
	}
	p, err := plan.RenewCertificates(cfg, tasks, hosts, plan.RestartRolling, "case-1")
	if err != nil {
		t.Fatal(err)
	}
	r := &Runner{schedule: schedule{plan: p, unreachable: map[string]error{}, skipped: map[plan.StepID]error{}}}
	full := errors.New("no space left on device")
	if err := r.checkSkippable(r.get(t, "renew-certificates@a"), nil, full); err != nil {
		t.Errorf("a failure on one host stops the run: %v", err)
	}
	if err := r.checkSkippable(r.get(t, "start-member@a"), nil, full); err != nil {
		t.Errorf("two of three are a quorum: %v", err)
	}
	r.skipped["start-member@a"] = full
	if err := r.checkSkippable(r.get(t, "start-member@b"), nil, full); err == nil {
		t.Error("the run continues without a quorum")
	}
}
