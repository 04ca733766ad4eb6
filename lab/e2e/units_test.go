package e2e

import (
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/salvor-project/salvor/lab/labtest"
	"github.com/salvor-project/salvor/lab/machine"
	"github.com/salvor-project/salvor/lab/state"
	"github.com/salvor-project/salvor/test/nut"
)

// TestStandbyUnit runs the shipped unit on a standby. It must fetch the primary's data from the vault.
func TestStandbyUnit(t *testing.T) {
	labtest.Only(t, "kubeadm")
	b := cleanLab(t)
	b.splitOff()
	b.expect(0, "backup --prove --config first.yaml")
	standby := b.lab.Machines[2]
	b.shell(standby.Name, "cd /etc/salvor && mv salvor.yaml first.yaml && /opt/salvor/salvor init")
	b.startUnit(standby, "salvor-standby", "standby: {of: /etc/salvor/first.yaml}", ":")
	b.awaitLog(standby.Name, "salvor-standby", "copy is .* behind")
	b.shell(standby.Name, "salvor cluster standby")
}

// TestUpsUnit runs the shipped unit on a control-plane node. It must shut down all machines,
// including its own, and start the cluster again after they have booted.
func TestUpsUnit(t *testing.T) {
	v := cleanLab(t).vault()
	v.kubectl("cordon cp-3")
	ups, host := nut.Start(t, machine.Gateway), v.lab.Machines[0]
	v.install(host, "salvor-ups", "power: {flicker: 3s, ups: "+ups.Name+"}", "systemctl enable salvor-ups")
	v.awaitLog(host.Name, "salvor-ups", "monitoring UPS")
	ups.Set("OB", 3600)
	v.awaitLog(host.Name, "salvor-ups", "Backup 20")
	ups.Set("OB", 60)
	v.until("all machines to be off", v.allOff)

	ups.Set("OL", 3600)
	for _, m := range v.lab.Machines {
		v.run("lab", "power", "on", m.Name)
	}
	v.awaitLog(host.Name, "salvor-ups", "Mains power is back")
	v.checkNodesRestored()
}

// install puts Salvor and its configuration on a machine, and calls startUnit.
func (v *testVault) install(m machine.Machine, unit, settings, prepare string) {
	v.installAgentFiles(m)
	v.startUnit(m, unit, settings, prepare)
}

// startUnit appends settings to a machine's salvor.yaml, runs the shell command prepare, and starts
// a shipped unit. The unit's log is added to the test's.
func (b *bench) startUnit(m machine.Machine, unit, settings, prepare string) {
	b.must(os.CopyFS(state.Site().Root(m)+"/opt/packaging", os.DirFS("../../packaging")))
	b.Cleanup(func() {
		log, _ := b.on(m.Name, "journalctl -o cat -u "+unit+" -n 150; tail -8 /var/lib/salvor/heal/*.jsonl")
		b.Log(log)
	})
	b.shell(m.Name, fmt.Sprintf(`set -e
		echo '%[2]s' >>/etc/salvor/salvor.yaml
		ln -sf /opt/salvor/salvor /usr/local/bin
		cd /etc/systemd/system
		cp /opt/packaging/%[1]s.service .
		%[3]s
		systemctl daemon-reload
		systemctl restart %[1]s`, unit, settings, prepare))
}

// awaitLog waits until a unit has logged a line that matches the grep pattern text since it was
// last started.
func (b *bench) awaitLog(host, unit, text string) {
	b.Helper()
	b.until(host+" to log "+text, func() error {
		time.Sleep(time.Second)
		_, err := b.on(host, "journalctl -o cat _SYSTEMD_INVOCATION_ID=$(systemctl show -P InvocationID "+unit+") | grep '"+text+"'")
		return err
	})
}
