package e2e

import (
	"testing"

	"github.com/salvor-project/salvor/lab/build"
	"github.com/salvor-project/salvor/lab/layout/k3s"
)

// TestK3sSnapshot restores a compressed snapshot that k3s took. The quarantine must hold the garbage
// collector and a CronJob until it is lifted, without ending a server's process.
func TestK3sSnapshot(t *testing.T) {
	b := newK3sBench(t)
	b.run("lab", "kubectl", "create", "cronjob", "due", "--schedule=@every 10s", "--image="+build.WebImage())
	kept := b.ledger.acknowledged()
	b.shell("cp-2", "k3s etcd-snapshot save --snapshot-compress && ls "+k3s.ServerDir+"/db/snapshots/*.zip")
	b.kubectl("create configmap too-late")
	b.wipeDataDirs(b.controlPlanes()...)
	b.ledger.close()
	b.init()
	b.awaitScenario("all-lost")
	b.expect(20, "recover --yes", "on-demand-cp-2")
	b.recover()
	pids := b.k3sPIDs(b.controlPlanes()...)
	b.kubectl("delete jobs --all")
	b.create("---\n{apiVersion: v1, kind: ConfigMap, metadata: {name: orphan, ownerReferences: [{apiVersion: v1, kind: Secret, name: gone, uid: gone}]}}")
	b.nodesReady()
	b.ledger.checkKept(kept)
	b.ledger.checkBumped()
	b.awaitKubectl("get configmap too-late", "NotFound")
	b.checkK3s()
	b.scaleUp()

	b.expect(0, "quarantine show", "CronJob default/due", "configmaps/default/orphan would be deleted")
	if jobs := b.kubectl("get jobs -o name"); jobs != "" {
		t.Errorf("jobs were created during the quarantine: %s", jobs)
	}
	b.expect(0, "quarantine lift all --yes")
	b.awaitKubectl("get jobs", "due-")
	b.awaitKubectl("get configmap orphan", "NotFound")
	if now := b.k3sPIDs(b.controlPlanes()...); now != pids {
		t.Errorf("servers restarted after the recovery: PIDs %s, then %s", pids, now)
	}
}
