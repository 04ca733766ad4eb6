package e2e

import (
	"testing"

	"github.com/salvor-project/salvor/lab/layout/k3s"
	"github.com/salvor-project/salvor/lab/state"
)

// TestK3sAllLost: a protected cluster loses k3s's directory on all servers, with the data, the keys
// and the saved token. No write that the agents had shipped may be lost.
func TestK3sAllLost(t *testing.T) {
	b := newK3sBench(t)
	b.Setenv("SALVOR_SSH_CONFIG", state.Site().SSHConfig())
	b.Setenv("AWS_ENDPOINT_URL", b.bucket())
	b.wantOutput("is protected", "protect", "--host", "cp-1", "--target", "s3://plane/prod", "--yes")
	b.Log(b.run("salvor", "status"))
	b.kubectl("create configmap only-in-the-log")
	shipped := b.ledger.acknowledged()
	(&testVault{bench: b}).deletionShipped("marker") // and with it every earlier write

	b.killEtcd(b.controlPlanes()...)
	b.onControlPlanes("rm -rf " + k3s.DataDir)
	b.ledger.close()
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
