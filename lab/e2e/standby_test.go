package e2e

import (
	"errors"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/config"
	"github.com/salvor-project/salvor/lab/labtest"
	"github.com/salvor-project/salvor/lab/machine"
	"github.com/salvor-project/salvor/lab/proc"
	"github.com/salvor-project/salvor/lab/state"
)

// splitOff turns cp-3 into a standby: a separate control plane with the cluster's keys, and a copy
// of the primary's /etc/salvor. In the test's directory, first.yaml then describes the primary and
// salvor.yaml the standby. It returns a function that sets the fence hook's script.
func (b *bench) splitOff() func(string) {
	v := b.vault()
	b.append("  log: {every: 1s}\n")
	fence := b.hook("fence")
	first, err := config.Load(b.dir + "/salvor.yaml")
	b.must(err)
	own := cluster.Config{Cluster: "standby", Hosts: []cluster.Host{first.Hosts[0], first.Hosts[3]}, Members: first.Members[2:], Client: first.Client,
		Kubernetes: cluster.ControlPlane{Nodes: []cluster.Node{first.Kubernetes.Nodes[2]}}, Standby: cluster.Standby{Of: b.dir + "/first.yaml", Every: cluster.Duration(time.Minute)}}
	first.Hosts, first.Members, first.Kubernetes.Nodes = slices.Delete(first.Hosts, 3, 4), first.Members[:2], slices.Delete(first.Kubernetes.Nodes, 2, 3)
	first.Vault.Identity, first.Balancer = v.key, cluster.Balancer{Hosts: []string{"desk"}, Backend: "kube-apiservers", File: state.Dir() + "/haproxy.cfg",
		Reload: machine.Inside(machine.Balancer(), "sh", "-c", `haproxy -D -f $0.cfg -st $(cat $0.pid)`, state.Dir()+"/haproxy")}
	save := func(name string, cfg cluster.Config) {
		_ = os.Remove(b.dir + name)
		_, err := config.Save(b.dir+name, cfg, config.SaveOptions{})
		b.must(err)
	}
	save("/first.yaml", first)
	b.expect(0, "balancer --config first.yaml --yes")
	text, err := b.on("cp-1", "cat /root/kubeadm.yaml")
	cp1, cp3 := b.lab.Machines[0], b.lab.Machines[2]
	b.must(errors.Join(err, state.Site().Write(cp3, "root/kubeadm.yaml", strings.NewReplacer(cp1.Name, cp3.Name, cp1.Addr, cp3.Addr, machine.Virtual+":", cp3.Addr+":", "[lb,", "["+machine.Virtual+",").Replace(text), 0o600)))
	_, err = machine.Exec(b.ctx, cp3, "sh", "-c", "set -e; tar -cf /root/keys.tar /etc/kubernetes/pki/ca.* /etc/kubernetes/pki/sa.* /etc/kubernetes/pki/front-proxy-ca.*; kubeadm reset -f; "+
		"tar -C / -xf /root/keys.tar; kubeadm init --skip-phases=preflight --config /root/kubeadm.yaml")
	b.must(err)
	b.kubectl("delete node cp-3")
	first.Hosts, first.Hooks, first.Balancer = first.Hosts[1:], cluster.Hooks{}, cluster.Balancer{}
	save("/salvor.yaml", first)
	v.install(cp1, "salvor-agent", "", ":")
	v.awaitLog("cp-1", "salvor-agent", "backup .* completed in")
	v.installAgentFiles(cp3)
	save("/salvor.yaml", own)
	return fence
}

// gate installs and starts the standby's gate unit on a machine of the primary.
func (b *bench) gate(m machine.Machine) {
	program, err := os.ReadFile(b.program("salvor"))
	b.must(errors.Join(err, state.Site().Write(m, "/usr/bin/salvor", string(program), 0o755),
		state.Site().Write(m, "/etc/systemd/system/salvor-gate.service", b.run("salvor", "standby", "gate-unit"), 0o644)))
	_, err = b.on(m.Name, "systemctl enable --now salvor-gate && sync")
	b.must(err)
	b.awaitLog(m.Name, "salvor-gate", "may start")
}

// TestStandby fails over to the standby while the primary is cut off, and then lets the primary
// come back.
func TestStandby(t *testing.T) {
	labtest.Only(t, "kubeadm") // the standby is split off a control plane with its own etcd
	b := cleanLab(t)
	b.workload()
	fence := b.splitOff()
	b.expect(3, "standby", "no copy")
	pods := b.kubectl("get pods -o jsonpath={..containerID}")
	b.expect(0, "backup --prove --config first.yaml")
	awaits, _ := b.daemon("standby", "follow")
	awaits("behind")
	b.expect(0, "standby", "behind")
	for _, m := range b.lab.Machines[:2] {
		b.gate(m)
	}
	b.kubectl("create configmap last-write") // only in the shipped log, not in a backup
	b.expect(3, "standby takeover --gone cp-1,cp-2 --accept-loss unknown", "but it still responds")
	for _, m := range b.lab.Machines[:2] {
		b.must(proc.Run(b.ctx, "ip", "link", "set", m.Port(), "down"))
	}
	fence("false")
	b.expect(20, "standby takeover --accept-loss unknown")
	fence(`flock -o "$0" ` + b.program("lab") + ` power cut "$1"`)
	begin := time.Now()
	b.expect(0, "standby takeover --accept-loss unknown", "Powered off but not disabled", "failover to the standby")
	b.logMeasurement("the takeover took %.0f s", time.Since(begin).Seconds())
	taken := b.caseDir()
	b.kubectl("delete configmap last-write")
	b.expect(3, "standby takeover --accept-loss unknown", "is already serving")

	begin = time.Now()
	b.run("lab", "power", "on", "cp-1", "cp-2")
	awaits("has come back")
	awaits("has come back")
	b.logMeasurement("the primary was disabled %.0f s after its power returned", time.Since(begin).Seconds())
	for _, m := range []string{"cp-1", "cp-2"} {
		b.awaitLog(m, "salvor-gate", "blocked from starting")
		if started, _ := b.on(m, "systemctl show -P ExecMainPID kubelet"); started != "0" {
			t.Errorf("the kubelet of %s started while the standby was serving, as process %s", m, started)
		}
		if left, _ := b.on(m, "ls /etc/kubernetes/manifests; pidof etcd kube-apiserver kube-controller-manager"); left != "" {
			t.Errorf("%s has %s", m, left)
		}
	}
	b.expect(0, "standby", "is already serving")
	b.expect(3, "standby unfence --yes", "is already serving")
	if _, said, err := b.try("salvor", "rollback", "--accept-loss", "unknown", taken); err == nil || !strings.Contains(said, "terminate their pods") {
		t.Fatalf("rollback while the nodes use the standby: got %v, want a refusal: %s", err, said)
	}
	b.expect(0, "balancer --config first.yaml --force --yes")
	b.expect(0, "rollback --accept-loss unknown "+taken)
	b.expect(0, "standby unfence --yes")
	b.until("the primary's data", func() error {
		return b.api(http.MethodGet, "/api/v1/namespaces/default/configmaps/last-write", nil, nil)
	})
	for id := range strings.FieldsSeq(strings.ReplaceAll(pods, "containerd://", "")) {
		_, err := b.on("worker-1", "ctr -n k8s.io tasks ls | grep "+id+".*RUNNING")
		b.must(err)
	}
}
