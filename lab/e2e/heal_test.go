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

// TestDrill checks that the agent on a control plane node runs a drill with that node's binaries.
func TestDrill(t *testing.T) {
	v := cleanLab(t).vault()
	v.run("salvor", "backup")
	v.install(v.lab.Machines[0], "salvor-agent", `drill: {schedule: "*/30 * * * *"}`, "install -Dt salvor-agent.service.d /opt/packaging/salvor-agent-drill.conf")
	v.awaitLog("cp-1", "salvor-agent", "drill")
	v.awaitLog("cp-1", "salvor-agent", "findings: 0")
	if trend := v.run("salvor", "drill", "--history", "-o", "json"); !strings.Contains(trend, `"nodes": 4`) || strings.Contains(trend, "skipped") {
		t.Error(trend)
	}
}

// startHealers starts healers whose SSH key only permits the forced command `salvor cluster heal peer`.
func (v *testVault) startHealers(settings string, machines ...machine.Machine) {
	key := v.dir + "/heal"
	v.must(proc.Run(v.ctx, "ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", key))
	private, err := os.ReadFile(key)
	v.must(err)
	for _, m := range machines {
		v.must(state.Site().Write(m, "/etc/salvor/heal", string(private), 0o600))
		v.install(m, "salvor-heal", "heal: {approvedBy: Li Wei, perDay: 5, every: 15s, identity: /etc/salvor/heal, "+settings+"}",
			`rm /etc/salvor/ssh; echo "restrict,command=\"salvor heal peer --config /etc/salvor/salvor.yaml\" $(ssh-keygen -yf /etc/salvor/heal)" >>/root/.ssh/authorized_keys`)
	}
	v.until("all healers to run", func() error { time.Sleep(10 * time.Second); _, _, err := v.try("salvor", "heal"); return err })
}

// checkRepairCounts checks how many cases each healer has started. want has one digit for each
// control plane machine.
func (b *bench) checkRepairCounts(want string) {
	b.Helper()
	got := ""
	for _, m := range b.controlPlanes() {
		n, _ := b.on(m, "ls /var/lib/salvor/heal/cases 2>/dev/null | wc -l")
		got += n
	}
	if got != want {
		b.Fatalf("repairs by machine: %s, want %s", got, want)
	}
}

// TestHeal runs the healers against a flapping network, a wiped data dir, a wiped data dir
// combined with a second fault, and a certificate that is about to expire.
func TestHeal(t *testing.T) {
	v := cleanLab(t).vault()
	v.startHealers("may: [replace-member, renew-certificates]", v.lab.ControlPlanes()...)
	for range 3 {
		v.inject("partition", "cp-3")
		time.Sleep(20 * time.Second)
		v.run("lab", "heal")
		time.Sleep(10 * time.Second)
	}
	v.checkRepairCounts("000")

	v.ledger = newLedger(v.bench)
	begin := time.Now()
	v.inject("wipe-data-dir", "cp-2")
	v.awaitLog("cp-2", "salvor-heal", "completed replace-member")
	v.logMeasurement("healed %.0f s after the wipe; the longest gap between writes was %.1f s", time.Since(begin).Seconds(), v.ledger.gap().Seconds())
	v.ledger.close()
	v.ledger.check()

	v.inject("stop-unit", "cp-3", "unit=kubelet")
	_, err := v.on("cp-2", "systemctl restart salvor-heal") // logs from before the restart are no longer matched
	v.must(err)
	v.inject("wipe-data-dir", "cp-2")
	v.awaitLog("cp-2", "salvor-heal", "needs an operator. There is a second fault.*cp-3")
	v.checkRepairCounts("010")
	_, _, _ = v.try("lab", "heal") // the wiped data dir cannot be healed
	v.awaitLog("cp-2", "salvor-heal", "completed replace-member")

	openssl := func(line string) {
		v.must(proc.Run(v.ctx, "sh", "-c", "cd $0/etc/kubernetes/pki && openssl x509 -in apiserver.crt "+line, state.Site().Root(v.lab.Machines[2])))
	}
	openssl("-x509toreq -copy_extensions copy -key apiserver.key | openssl x509 -req -copy_extensions copy -CA ca.crt -CAkey ca.key -days 5 -out short && mv short apiserver.crt")
	v.awaitLog("cp-3", "salvor-heal", "completed renew-certificates")
	openssl("-checkend 9000000")
	v.checkRepairCounts("021")
	const unreachable = `not reached|is unreachable(, so its certificates|\. Its new kubelet certificate| and may still hold)`
	if said, _ := v.on("cp-3", "journalctl -o cat -u salvor-heal | grep -iE '"+unreachable+"'"); said != "" {
		t.Error(said)
	}
}

// haproxy copies the local HAProxy to a machine and runs it in front of all API servers. The
// returned function prints the unit's state and the disabled servers.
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

// orderReplacement powers cp-3 off and waits until the healers have ordered a replacement.
func (v *testVault) orderReplacement(may string) {
	v.append("hooks: {replace: [touch, \"/var/tmp/order-{node}\"]}\n")
	v.startHealers("may: ["+may+"], goneAfter: 30s", v.lab.Machines...)
	_, err := v.on("worker-1", "systemctl stop salvor-heal") // this machine only responds to the other healers
	v.must(err)
	_, err = v.on("cp-3", "systemctl enable salvor-heal")
	v.must(err)
	v.syncDisks("cp-3")
	v.ledger = newLedger(v.bench)
	v.run("lab", "power", "cut", "cp-3")
	v.must(machine.Link(v.ctx, v.lab.Machines[2], false)) // otherwise the shared kernel would refuse connections instead of dropping them
	v.awaitLog("cp-1", "salvor-heal", "completed order-machine")
	_, err = v.on("cp-1", "rm /var/tmp/order-cp-3")
	v.must(err)
}

// deliverReplacement boots cp-3 without any cluster files or data.
func (v *testVault) deliverReplacement() {
	v.must(proc.Run(v.ctx, "sh", "-c", "cd $0 && rm -rf var/lib/etcd/* var/lib/salvor etc/kubernetes etc/etcd.env etc/ssl/etcd var/lib/kubelet/*", state.Site().Root(v.lab.Machines[2])))
	v.must(proc.Run(v.ctx, "sync", "--file-system", state.Site().Disk(v.lab.Machines[2])))
	v.must(machine.Link(v.ctx, v.lab.Machines[2], true))
	v.run("lab", "power", "on", "cp-3")
}

// TestHealMachine powers off a control plane machine. The healers must order a replacement, join
// it when it boots empty, and keep the load balancer's pool up to date.
func TestHealMachine(t *testing.T) {
	v := cleanLab(t).vault()
	v.run("salvor", "backup")
	pool := v.haproxy(v.lab.Machines[3])
	v.orderReplacement("order-machine, join-machine, follow-pool")
	v.until("cp-3 leaves the pool", func() error {
		if got := pool(); !strings.Contains(got, "server cp-3") {
			return errors.New(got)
		}
		return nil
	})
	_, _, _ = v.try("salvor", "backup") // now the newest backup lacks the machine's files

	begin := time.Now()
	v.deliverReplacement()
	v.awaitLog("cp-3", "salvor-heal", "completed join-machine")
	v.logMeasurement("joined %.0f s after it was switched on; the longest gap between writes was %.1f s", time.Since(begin).Seconds(), v.ledger.gap().Seconds())
	v.until("cp-3 is in the pool again", func() error {
		if got := pool(); got != "active" {
			return errors.New(got)
		}
		return nil
	})
	v.ledger.close()
	v.ledger.check()
	v.nodesReady()
	v.checkRepairCounts("302")
}

// TestHealRefused withdraws the approval for join-machine on the other hosts before the replacement
// joins. It has its files by then, but must not boot into a separate control plane.
func TestHealRefused(t *testing.T) {
	v := cleanLab(t).vault()
	v.run("salvor", "backup")
	v.orderReplacement("order-machine, join-machine")
	for _, m := range []string{"cp-1", "cp-2"} {
		_, err := v.on(m, "sed -i 's/may: .*join-machine/may: [/' /etc/salvor/salvor.yaml")
		v.must(err)
	}
	v.deliverReplacement()
	v.awaitLog("cp-3", "salvor-heal", "the control plane of cp-3 stays disabled until")
	v.run("lab", "power", "cut", "cp-3")
	v.run("lab", "power", "on", "cp-3")
	v.awaitLog("cp-3", "salvor-heal", "turned off on cp-3")
	if runs, _ := v.on("cp-3", "pgrep -lx 'etcd|kube-apiserver'; ls /var/lib/etcd/member 2>/dev/null"); runs != "" {
		t.Fatalf("after a reboot: %s", runs)
	}
	v.bench.recover()
	v.ledger.close()
	v.ledger.check()
	v.nodesReady()
}
