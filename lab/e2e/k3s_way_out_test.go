package e2e

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/salvor-project/salvor/lab/layout/k3s"
	"github.com/salvor-project/salvor/lab/state"
)

// TestK3sWayOut follows the steps that Salvor prints for RKE2, which shares k3s's restore. It needs no
// salvor.yaml. The server that is reset lacks the last writes, so a reset without the snapshot would lose them.
func TestK3sWayOut(t *testing.T) {
	b := newK3sBench(t)
	servers := b.lab.ControlPlanes()
	first, others := servers[0], servers[1:]
	b.killEtcd(first.Name)
	last := b.lastWrites()
	for _, m := range others {
		b.killEtcd(m.Name)
	}
	b.ledger.close()

	copies := ""
	for _, m := range servers {
		b.must(os.CopyFS(filepath.Join(b.dir, "copy-"+m.Name), os.DirFS(state.Site().Root(m)+k3s.EtcdDir)))
		copies += " copy-" + m.Name
	}
	root := state.Site().Root(first)
	b.expect(0, "snapshot salvage"+copies+" --to salvaged.db", "which the WAL records as committed")
	b.expect(0, "snapshot check salvaged.db --token-file "+root+k3s.ServerDir+"/token", ": intact")

	const snapshot = k3s.ServerDir + "/salvaged.db"
	content, err := os.ReadFile(filepath.Join(b.dir, "salvaged.db"))
	b.must(err)
	b.must(os.WriteFile(root+snapshot, content, 0o600))
	b.shell(first.Name, "timeout -s KILL 120 k3s server --cluster-reset --cluster-reset-restore-path="+snapshot+" --etcd-s3=false && systemctl start k3s")
	for _, m := range others {
		b.shell(m.Name, "mv "+k3s.ServerDir+"/db "+k3s.ServerDir+"/db.old && systemctl start --no-block k3s")
	}
	b.checkK3s()
	b.nodesReady()
	last.check()
	b.ledger.check()
}
