package e2e

import (
	"context"
	"errors"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/lab/machine"
	"github.com/salvor-project/salvor/lab/proc"
	"github.com/salvor-project/salvor/lab/state"
)

// install puts salvor on a machine, with one of the released units, which runs until the test ends.
func (v *safe) install(m machine.Machine, unit, settings, prepare string) {
	v.equip(m)
	_, err := v.on(m.Name, "rm -rf /opt/packaging")
	v.must(errors.Join(err, os.CopyFS(state.Site().Root(m)+"/opt/packaging", os.DirFS("../../packaging"))))
	v.Cleanup(func() {
		v.ctx = context.Background()
		said, _ := v.on(m.Name, "journalctl -o cat -n 150 -u "+unit+"; tail -20 /var/lib/salvor/heal/*.jsonl; systemctl stop "+unit+"; rm -rf /etc/systemd/system/"+unit+"* /var/lib/salvor/heal")
		v.Log(said)
	})
	_, err = v.on(m.Name, "set -e; echo '"+settings+"' >>/etc/salvor/salvor.yaml; ln -sf /opt/salvor/salvor /usr/local/bin; cd /etc/systemd/system; cp /opt/packaging/"+unit+".service .; "+
		prepare+"; systemctl daemon-reload; systemctl start "+unit)
	v.must(err)
}

// logs waits until a unit has said something since it was started.
func (b *bench) logs(host, unit, text string) {
	b.Helper()
	b.until(4*time.Minute, host+" says "+text, func() error {
		time.Sleep(time.Second)
		_, err := b.on(host, "journalctl -o cat _SYSTEMD_INVOCATION_ID=$(systemctl show -P InvocationID "+unit+") | grep '"+text+"'")
		return err
	})
}

// TestDrill: the agent of a master drills with the programs that run there.
func TestDrill(t *testing.T) {
	v := standing(t).vault()
	v.run("salvor", "backup")
	v.install(v.lab.Machines[0], "salvor-agent", `drill: {schedule: "*/30 * * * *"}`, "install -Dt salvor-agent.service.d /opt/packaging/salvor-agent-drill.conf")
	v.logs("cp-1", "salvor-agent", "drill")
	v.logs("cp-1", "salvor-agent", " 0 findings")
	if trend := v.run("salvor", "drill", "--history", "-o", "json"); !strings.Contains(trend, `"nodes": 4`) || strings.Contains(trend, "skipped") {
		t.Error(trend)
	}
}

// healers reach each other through the forced command alone.
func (v *safe) healers() {
	key := v.dir + "/heal"
	v.must(proc.Run(v.ctx, "ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", key))
	private, err := os.ReadFile(key)
	v.must(err)
	for _, m := range v.lab.ControlPlanes() {
		v.must(state.Site().Write(m, "/etc/salvor/heal", string(private), 0o600))
		v.install(m, "salvor-heal", "heal: {may: [replace-member, renew-certificates], approvedBy: Li Wei, perDay: 5, every: 20s, identity: /etc/salvor/heal}",
			`rm /etc/salvor/ssh; echo "restrict,command=\"salvor heal peer --config /etc/salvor/salvor.yaml\" $(ssh-keygen -yf /etc/salvor/heal)" >>/root/.ssh/authorized_keys`)
	}
	v.until(3*time.Minute, "all watch", func() error { time.Sleep(10 * time.Second); _, _, err := v.try("salvor", "heal"); return err })
}

// TestHeal: a flapping network, a wiped disk, and a certificate near its end.
func TestHeal(t *testing.T) {
	v := standing(t).vault()
	v.healers()
	repairs := func(want string) {
		t.Helper()
		got := ""
		for _, m := range v.planes() {
			n, _ := v.on(m, "ls /var/lib/salvor/heal/cases 2>/dev/null | wc -l")
			got += n
		}
		if got != want {
			t.Fatalf("repairs by machine: %s, want %s", got, want)
		}
	}
	for range 3 {
		v.breaks("partition", "cp-3")
		time.Sleep(25 * time.Second)
		v.run("lab", "heal")
		time.Sleep(10 * time.Second)
	}
	repairs("000")

	v.ledger = newLedger(v.bench)
	begin := time.Now()
	v.breaks("wipe-data-dir", "cp-2")
	v.logs("cp-2", "salvor-heal", "has done replace-member")
	v.figure("healed %.0f s after the wipe; the longest gap between writes was %.1f s", time.Since(begin).Seconds(), v.ledger.gap().Seconds())
	v.ledger.close()
	v.ledger.check()

	openssl := func(line string) {
		v.must(proc.Run(v.ctx, "sh", "-c", "cd $0/etc/kubernetes/pki && openssl x509 -in apiserver.crt "+line, state.Site().Root(v.lab.Machines[2])))
	}
	openssl("-x509toreq -copy_extensions copy -key apiserver.key | openssl x509 -req -copy_extensions copy -CA ca.crt -CAkey ca.key -days 5 -out short && mv short apiserver.crt")
	v.logs("cp-3", "salvor-heal", "has done renew-certificates")
	openssl("-checkend 9000000")
	repairs("011")
}
