package e2e

import (
	"errors"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/lab/machine"
	"github.com/salvor-project/salvor/lab/proc"
	"github.com/salvor-project/salvor/lab/state"
)

// TestDrill: the agent of a master drills with the programs that run there.
func TestDrill(t *testing.T) {
	v := cleanLab(t).vault()
	v.run("salvor", "backup")
	v.install(v.lab.Machines[0], "salvor-agent", `drill: {schedule: "*/30 * * * *"}`, "install -Dt salvor-agent.service.d /opt/packaging/salvor-agent-drill.conf")
	v.logs("cp-1", "salvor-agent", "drill")
	v.logs("cp-1", "salvor-agent", " 0 findings")
	if trend := v.run("salvor", "drill", "--history", "-o", "json"); !strings.Contains(trend, `"nodes": 4`) || strings.Contains(trend, "skipped") {
		t.Error(trend)
	}
}

// healers reach each other through the forced command alone.
func (v *safe) healers(settings string, machines ...machine.Machine) {
	key := v.dir + "/heal"
	v.must(proc.Run(v.ctx, "ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", key))
	private, err := os.ReadFile(key)
	v.must(err)
	for _, m := range machines {
		v.must(state.Site().Write(m, "/etc/salvor/heal", string(private), 0o600))
		v.install(m, "salvor-heal", "heal: {approvedBy: Li Wei, perDay: 5, every: 15s, identity: /etc/salvor/heal, "+settings+"}",
			`rm /etc/salvor/ssh; echo "restrict,command=\"salvor heal peer --config /etc/salvor/salvor.yaml\" $(ssh-keygen -yf /etc/salvor/heal)" >>/root/.ssh/authorized_keys`)
	}
	v.until("all watch", func() error { time.Sleep(10 * time.Second); _, _, err := v.try("salvor", "heal"); return err })
}

// repairs demands how many cases the healer of each control plane has begun.
func (b *bench) repairs(want string) {
	b.Helper()
	got := ""
	for _, m := range b.planes() {
		n, _ := b.on(m, "ls /var/lib/salvor/heal/cases 2>/dev/null | wc -l")
		got += n
	}
	if got != want {
		b.Fatalf("repairs by machine: %s, want %s", got, want)
	}
}

// TestHeal: a flapping network, a wiped disk, the same beside a second fault, and a certificate near its end.
func TestHeal(t *testing.T) {
	v := cleanLab(t).vault()
	v.healers("may: [replace-member, renew-certificates]", v.lab.ControlPlanes()...)
	for range 3 {
		v.breaks("partition", "cp-3")
		time.Sleep(20 * time.Second)
		v.run("lab", "heal")
		time.Sleep(10 * time.Second)
	}
	v.repairs("000")

	v.ledger = newLedger(v.bench)
	begin := time.Now()
	v.breaks("wipe-data-dir", "cp-2")
	v.logs("cp-2", "salvor-heal", "has done replace-member")
	v.figure("healed %.0f s after the wipe; the longest gap between writes was %.1f s", time.Since(begin).Seconds(), v.ledger.gap().Seconds())
	v.ledger.close()
	v.ledger.check()

	v.breaks("stop-unit", "cp-3", "unit=kubelet")
	_, err := v.on("cp-2", "systemctl restart salvor-heal") // its log begins anew
	v.must(err)
	v.breaks("wipe-data-dir", "cp-2")
	v.logs("cp-2", "salvor-heal", "to a person. There is a second fault.*cp-3")
	v.repairs("010")
	_, _, _ = v.try("lab", "heal") // it says that the data is gone
	v.logs("cp-2", "salvor-heal", "has done replace-member")

	openssl := func(line string) {
		v.must(proc.Run(v.ctx, "sh", "-c", "cd $0/etc/kubernetes/pki && openssl x509 -in apiserver.crt "+line, state.Site().Root(v.lab.Machines[2])))
	}
	openssl("-x509toreq -copy_extensions copy -key apiserver.key | openssl x509 -req -copy_extensions copy -CA ca.crt -CAkey ca.key -days 5 -out short && mv short apiserver.crt")
	v.logs("cp-3", "salvor-heal", "has done renew-certificates")
	openssl("-checkend 9000000")
	v.repairs("021")
	if said, _ := v.on("cp-3", "journalctl -o cat -u salvor-heal | grep -i 'not reached'"); said != "" {
		t.Error(said)
	}
}

// haproxy runs this box's on a machine, before all API servers, and gives what reads its pool.
func (b *bench) haproxy(m machine.Machine) (pool func() string) {
	b.must(proc.Run(b.ctx, "sh", "-c", `tar -ch /usr/sbin/haproxy $(ldd /usr/sbin/haproxy | grep -o '/[^ ]*') | tar -C "$0" -x --skip-old-files --keep-directory-symlink`, state.Site().Root(m)))
	text := "listen api\n  mode tcp\n  bind 127.0.0.1:7443\n  timeout client 1m\n  timeout server 1m\n  timeout connect 1s\n"
	for _, cp := range b.lab.ControlPlanes() {
		text += "  server " + cp.Name + " " + cp.Addr + ":6443\n"
	}
	b.must(state.Site().Write(m, "/etc/haproxy/haproxy.cfg", text, 0o644))
	_, err := b.on(m.Name, "systemd-run --collect -u haproxy -p Type=notify -p 'ExecReload=pkill -USR2 --oldest haproxy' /usr/sbin/haproxy -Ws -f /etc/haproxy/haproxy.cfg")
	b.must(err)
	b.append("balancer: {hosts: [" + m.Name + "], backend: api}\n")
	return func() string {
		pool, _ := b.on(m.Name, "systemctl is-active haproxy && grep disabled /etc/haproxy/haproxy.cfg")
		return pool
	}
}

// orders has the healers order a machine for cp-3, which dies.
func (v *safe) orders(may string) {
	v.append("hooks: {replace: [touch, \"/var/tmp/order-{node}\"]}\n")
	v.healers("may: ["+may+"], goneAfter: 30s", v.lab.Machines...)
	_, err := v.on("worker-1", "systemctl stop salvor-heal") // it only answers
	v.must(err)
	_, err = v.on("cp-3", "systemctl enable salvor-heal")
	v.must(err)
	v.ledger = newLedger(v.bench)
	v.run("lab", "power", "cut", "cp-3")
	v.must(machine.Link(v.ctx, v.lab.Machines[2], false)) // or its kernel, which is this box's, would refuse connections
	v.logs("cp-1", "salvor-heal", "has done order-machine")
	_, err = v.on("cp-1", "rm /var/tmp/order-cp-3")
	v.must(err)
}

// delivers cp-3 bare.
func (v *safe) delivers() {
	v.must(proc.Run(v.ctx, "sh", "-c", "cd $0 && rm -rf var/lib/etcd/* var/lib/salvor etc/kubernetes etc/etcd.env etc/ssl/etcd var/lib/kubelet/*", state.Site().Root(v.lab.Machines[2])))
	v.must(machine.Link(v.ctx, v.lab.Machines[2], true))
	v.run("lab", "power", "on", "cp-3")
}

// TestHealMachine: a master dies. Another is ordered, comes bare, and is joined; the pool follows.
func TestHealMachine(t *testing.T) {
	v := cleanLab(t).vault()
	v.run("salvor", "backup")
	pool := v.haproxy(v.lab.Machines[3])
	v.orders("order-machine, join-machine, follow-pool")
	v.until("cp-3 leaves the pool", func() error {
		if got := pool(); !strings.Contains(got, "server cp-3") {
			return errors.New(got)
		}
		return nil
	})
	_, _, _ = v.try("salvor", "backup") // the newest one lacks the machine's files

	begin := time.Now()
	v.delivers()
	v.logs("cp-3", "salvor-heal", "has done join-machine")
	v.figure("joined %.0f s after it was switched on; the longest gap between writes was %.1f s", time.Since(begin).Seconds(), v.ledger.gap().Seconds())
	v.until("cp-3 is in the pool again", func() error {
		if got := pool(); got != "active" {
			return errors.New(got)
		}
		return nil
	})
	v.ledger.close()
	v.ledger.check()
	v.nodesReady()
	v.repairs("302")
}

// TestHealRefused: the others have taken their approval back when the new machine wants to join. It
// has its files by then, and must not boot into a control plane of its own.
func TestHealRefused(t *testing.T) {
	v := cleanLab(t).vault()
	v.run("salvor", "backup")
	v.orders("order-machine, join-machine")
	for _, m := range []string{"cp-1", "cp-2"} {
		_, err := v.on(m, "sed -i 's/may: .*join-machine/may: [/' /etc/salvor/salvor.yaml")
		v.must(err)
	}
	v.delivers()
	v.logs("cp-3", "salvor-heal", "the control plane of cp-3 is disabled until")
	v.run("lab", "power", "cut", "cp-3")
	v.run("lab", "power", "on", "cp-3")
	v.logs("cp-3", "salvor-heal", "switched off on cp-3")
	if runs, _ := v.on("cp-3", "pgrep -lx 'etcd|kube-apiserver'; ls /var/lib/etcd/member 2>/dev/null"); runs != "" {
		t.Fatalf("after a reboot: %s", runs)
	}
	v.bench.recover()
	v.ledger.close()
	v.ledger.check()
	v.nodesReady()
}
