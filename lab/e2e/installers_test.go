package e2e

import (
	"fmt"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/lab/build"
	"github.com/salvor-project/salvor/lab/labtest"
	"github.com/salvor-project/salvor/lab/layout/external"
	"github.com/salvor-project/salvor/lab/machine"
	"github.com/salvor-project/salvor/lab/state"
)

// TestBinaryOutages recovers a control plane of systemd units. cp-2 has no member, so only the data leads to it.
func TestBinaryOutages(t *testing.T) { testOutages(t, state.Binary) }

// TestDockerOutages recovers a cluster whose pods and members run in Docker.
func TestDockerOutages(t *testing.T) { testOutages(t, state.Docker) }

// testOutages runs the main scenarios in turn on one cluster. Each starts without salvor.yaml, from one --host.
func testOutages(t *testing.T, layout string) {
	t.Helper()
	labtest.Only(t, layout)
	t.Setenv("SALVOR_SSH_CONFIG", state.Site().SSHConfig())
	first := cleanLab(t)
	first.workload()
	for i, scenario := range []struct {
		name string
		run  func(*bench)
	}{
		{"member-lost", (*bench).loseEachEtcdHost},
		{"majority-lost", (*bench).loseMajority},
		{"certificates-expired", (*bench).expireEverything},
		{"all-lost", (*bench).loseAllButASnapshot},
		{"protect", (*bench).protectAndLoseAll},
	} {
		passed := t.Run(scenario.name, func(t *testing.T) {
			b := emptyBench(t)
			b.lab, b.ledgerPrefix = first.lab, scenario.name+"-"
			b.ledger = newLedger(b)
			scenario.run(b)
			b.nodesReady()
			b.kubectl(fmt.Sprint("scale deployment web --replicas ", 3+i))
			b.awaitReplicas(int64(3 + i))
		})
		if !passed {
			return
		}
	}
}

// wipeMembers stops the members on the machines, and then empties their data dirs.
func (b *bench) wipeMembers(machines ...string) {
	b.Helper()
	for _, m := range machines {
		if b.layout == state.Docker {
			b.shell(m, "docker stop -t 0 etcd")
		}
		if b.layout != state.Docker || m != external.WithoutUnit {
			b.shell(m, "systemctl kill -s KILL etcd || :; systemctl stop etcd")
		}
	}
	for _, m := range machines {
		b.shell(m, "rm -r /var/lib/etcd/member")
	}
}

// rebuild runs recover, and checks that no API server has outlived it.
func (b *bench) rebuild(args ...string) {
	b.Helper()
	b.ledger.close()
	b.onControlPlanes("pidof kube-apiserver >/run/before || :")
	b.recover(args...)
	b.onControlPlanes(`pid=$(pidof kube-apiserver) && [ "$pid" != "$(cat /run/before)" ]`)
}

// loseEachEtcdHost replaces members that their supervisors keep restarting without data.
func (b *bench) loseEachEtcdHost() {
	for _, m := range []string{"etcd-1", "etcd-2"} {
		b.inject("wipe-data-dir", m)
		b.recover("--host", "cp-1")
	}
	b.ledger.close()
	b.ledger.check()
	if b.layout == state.Docker {
		b.shell(external.WithoutUnit, `[ "$(docker inspect -f {{.HostConfig.RestartPolicy.Name}} $(docker ps -aq))" = always ]`)
	}
}

// loseMajority starts from a host that has only etcd.
func (b *bench) loseMajority() {
	b.wipeMembers("cp-1", "etcd-2")
	b.rebuild("--host", "etcd-1")
	b.ledger.check()
}

func (b *bench) expireEverything() {
	for _, m := range b.lab.Machines {
		b.inject("expire-certs", m.Name, "of=all")
	}
	b.ledger.close()
	b.run("salvor", "init", "--host", "cp-1")
	b.awaitScenario("certs-expired")
	b.run("salvor", "cluster", "certs", "renew", "--yes")
	b.ledger.check()
}

// loseAllButASnapshot leaves a snapshot where kubeasz does. A newer pod must be noticed although the kubelets
// and their CRI are down.
func (b *bench) loseAllButASnapshot() {
	kept := b.ledger.acknowledged()
	b.snapshot("cp-1", "/etcd_backup")
	b.kubectl("run newer --image " + build.WebImage())
	b.kubectl("wait pod/newer --for condition=Ready --timeout 3m")
	b.wipeMembers("cp-1", "etcd-1", "etcd-2")
	b.onControlPlanes("systemctl stop kubelet; pidof dockerd || systemctl stop containerd")
	b.wantOutput("default/newer", "plan", "--host", "cp-1")
	if b.layout == state.Binary {
		b.checkUnreachableAPIServer(b.lab.ControlPlanes()[1])
	}
	b.onControlPlanes("systemctl start containerd")
	b.rebuild("--host", "cp-1")
	b.ledger.checkKept(kept)
	lastMaster := b.controlPlanes()[len(b.controlPlanes())-1] // the saved configuration must have it
	b.wantOutput(lastMaster, "workloads", "quarantine", "lift", "all", "--yes", "--config", b.caseDir()+"/salvor.yaml")
	b.shell("cp-1", "rm -r /etcd_backup")
}

// checkUnreachableAPIServer checks that there is no plan without an API server that only the snapshot names.
func (b *bench) checkUnreachableAPIServer(m machine.Machine) {
	b.shell(m.Name, "systemctl stop ssh")
	if _, said, err := b.try("salvor", "plan", "--host", "cp-1"); err == nil || !strings.Contains(said, "--gone "+m.Addr) {
		b.Errorf("got %v, want a refusal that names %s:\n%s", err, m.Addr, said)
	}
	b.run("salvor", "plan", "--host", "cp-1", "--gone", m.Addr)
	b.shell(m.Name, "systemctl start ssh")
}

func (b *bench) protectAndLoseAll() {
	b.wantOutput("Its newest backup is", "protect", "--host", "cp-1", "--target", "/mnt/backup", "--yes")
	b.onControlPlanes("systemctl is-active salvor-agent")
	kept := b.ledger.acknowledged()
	b.run("salvor", "backup")
	b.wipeMembers("cp-1", "etcd-1", "etcd-2")
	b.rebuild()
	b.ledger.checkKept(kept)
}
