package e2e

import (
	"strings"
	"testing"

	"github.com/salvor-project/salvor/lab/layout/k3s"
	"github.com/salvor-project/salvor/lab/state"
)

// TestK3sAllLost: a protected cluster loses k3s's directory on all servers, with the data, the keys
// and the saved token. The first restarts as an empty cluster.
// No write that the agents had shipped may be lost.
func TestK3sAllLost(t *testing.T) {
	b := newK3sBench(t)
	b.Setenv("SALVOR_SSH_CONFIG", state.Site().SSHConfig())
	b.Setenv("AWS_ENDPOINT_URL", b.bucket())
	b.wantOutput("is protected", "protect", "--host", "cp-1", "--target", "s3://plane/prod?profile=salvor", "--yes")
	b.Log(b.run("salvor", "status"))
	b.kubectl("create configmap only-in-the-log")
	shipped := b.ledger.acknowledged()
	(&testVault{bench: b}).deletionShipped("marker") // and with it every earlier write

	b.killEtcd(b.controlPlanes()...)
	b.onControlPlanes("rm -rf " + k3s.DataDir)
	b.ledger.close()
	b.onControlPlanes("systemctl start --no-block k3s")
	b.awaitEmptyK3s("cp-1")
	b.awaitScenario("all-lost")
	b.recover()
	b.nodesReady()
	b.ledger.checkKept(shipped)
	b.kubectl("get configmap only-in-the-log")
	b.checkK3s()
	b.scaleUp()
}

// TestK3sNewMachines is TestNewMachines with servers that have only the k3s binary.
func TestK3sNewMachines(t *testing.T) {
	b := newK3sBench(t)
	b.recoverOnNewMachines()
	b.checkK3s()
}

// TestK3sReinstalled: only the vault has the token. The servers were installed again: one runs an empty
// etcd, one runs on SQLite, and one was never started.
func TestK3sReinstalled(t *testing.T) {
	b := newK3sBench(t)
	v := b.vault()
	v.backUp()
	b.killEtcd(b.controlPlanes()...)
	b.ledger.close()
	b.onControlPlanes(`rm -rf /var/lib/rancher /var/lib/salvor /etc/rancher/node /etc/rancher/k3s/k3s.yaml && cd /etc/systemd/system &&
: >k3s.service.env && sed -i '/--server\|https:/d' k3s.service && systemctl daemon-reload &&
sed -i '/^\(server\|token\|secrets-encryption\):/d' /etc/rancher/k3s/config.yaml`)
	b.shell("cp-1", "systemctl start --no-block k3s")
	b.shell("cp-2", "systemctl start --no-block k3s")
	b.awaitEmptyK3s("cp-1")
	b.awaitEmptyK3s("cp-2")
	flags := []string{"--target", v.target, "--identity", v.key}
	if out, said, err := b.try("salvor", append([]string{"recover", "--yes", "--accept-loss", "unknown"}, flags...)...); err == nil || !strings.Contains(out+said, "salvor vault put-back") {
		t.Errorf("recover without the token: got %v, want a refusal that names put-back:\n%s%s", err, out, said)
	}
	b.newOperator()
	b.expect(0, "vault put-back --yes "+strings.Join(flags, " "), "another cluster", "STOP k3s")
	b.onControlPlanes("! systemctl is-active k3s && test $(stat -c %a " + k3s.ServerDir + ") = 700")
	b.recover(flags...)
	b.nodesReady()
	b.ledger.checkKept(v.kept)
	b.checkK3s()
	b.scaleUp()
}

// awaitEmptyK3s waits until a server that has started without data is ready.
func (b *bench) awaitEmptyK3s(host string) {
	b.Helper()
	b.until("an empty cluster on "+host, func() error {
		_, err := b.on(host, "systemctl is-active k3s")
		return err
	})
}
