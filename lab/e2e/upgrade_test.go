package e2e

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/lab/build"
	"github.com/salvor-project/salvor/lab/layout"
	"github.com/salvor-project/salvor/test/etcds"
)

// TestUpgradeKilled: kubeadm is suspended and then killed, after it has replaced the API server of the first
// node and before the controller manager. The guide's commands return the cluster to the old version.
func TestUpgradeKilled(t *testing.T) {
	u := newUpgradeBench(t, "cp-1")

	u.stage("suspend kubeadm between two components")
	guard, pid := u.startUpgrade()
	// kubeadm waits for the new API server before it touches the next manifest, so this is not a race.
	_, err := u.on("cp-1", fmt.Sprintf(`until grep -qs :v%s %s/kube-apiserver.yaml; do kill -0 %[3]s || exit; sleep 0.1; done
		kill -STOP %[3]s`, newKubernetes, manifestDir, pid))
	if err != nil {
		u.Fatalf("suspend kubeadm: %v\n%s", err, guard.output())
	}
	u.expectVersion("cp-1", newKubernetes, "kube-apiserver")
	u.awaitStaticPods()
	u.checkVersions()

	u.stage("refuse a downgrade while kubeadm runs")
	u.checkFinding(upgradeRunning, true)
	u.salvor("diagnose")
	refused := u.salvor("restore vault:newest --downgrade" + acceptLoss)
	if refused.code == 0 {
		u.Fatal("the downgrade ran during the upgrade")
	}
	refused.wantText("kubeadm upgrade")

	u.stage("kill kubeadm")
	u.shell("cp-1", "kill -KILL "+pid)
	if guard.wait().code == 0 {
		u.Error("the guard succeeded, although its command was killed")
	}
	u.guardedBackup(guard)
	u.checkHalfDone()
	u.plainShell().Run(t, "lab-upgrade-killed")

	u.stage("downgrade")
	u.downgrade(t)
	u.upgradeAgain()
	u.checkHalfDone()
}

// TestUpgradeOneNode first rolls back a patch release. It then upgrades the first node and its kubelet, removes
// an old image there, and returns to the newest backup from before the upgrade.
func TestUpgradeOneNode(t *testing.T) {
	u := newUpgradeBench(t, "cp-1")
	u.rollBackPatchRelease("cp-1", "cp-2")

	u.stage("upgrade cp-1")
	const certificate = "/etc/kubernetes/pki/apiserver.crt"
	u.shell("cp-1", "cp "+certificate+" /root/before-upgrade")
	backup := u.upgradeFirstNode()
	u.shell("cp-1", "! cmp "+certificate+" /root/before-upgrade && rm /root/before-upgrade")
	u.shell("cp-1", `sed -i 's/ARGS="/&--v=1 /' `+kubeletFlags) // kubeadm leaves this file as it is
	u.installKubelet("cp-1", newKubernetes)
	u.awaitStaticPods()
	u.checkVersions()
	u.checkHalfDone()

	u.stage("plan a restore without --downgrade")
	plain := u.salvor("restore vault:" + backup)
	plain.wantCode(20) // not approved
	plain.wantText(oldMinor, newMinor)

	u.stage("take a newer backup, and remove an old image")
	u.salvor("backup").wantCode(0)
	u.salvor("vault prove").wantCode(0)
	u.removeImage("cp-1", build.Image("kube-scheduler", "v"+oldKubernetes))

	u.stage("downgrade")
	u.downgrade(t)
	u.upgradeAgain()
}

// TestUpgradeAll upgrades all nodes, and etcd to its next minor version. The agents, a drill, a repair and
// the recovery of a lost majority must work on that cluster. The downgrade is killed once and resumed.
func TestUpgradeAll(t *testing.T) {
	u := newUpgradeBench(t, "cp-1", "cp-2", "cp-3", "worker-1")

	u.stage("upgrade cp-1")
	u.configureEtcd(etcds.V3_6)
	backup := u.upgradeFirstNode()
	for _, host := range []string{"cp-2", "cp-3", "worker-1"} {
		u.stage("upgrade " + host)
		u.kubeadm(host, upgradeNode)
	}
	u.stage("upgrade the kubelets")
	for _, m := range u.lab.Nodes() {
		u.installKubelet(m.Name, newKubernetes)
		u.expectVersion(m.Name, newKubernetes, "kube-proxy")
	}
	u.kubectl("-n kube-system rollout status daemonset/kube-proxy --timeout=6m")
	u.awaitStaticPods()
	u.checkVersions()

	u.stage("upgraded cluster: shipped log and drill")
	u.checkFinding(upgradeHalfDone, false)
	u.checkLogShipping()
	u.salvor("status")
	drill := u.salvor("backup drill")
	drill.wantCode(0)
	drill.wantText("Pod scheduled", newMinor)

	u.repairUpgradedNode("cp-2")
	u.recoverUpgradedMajority()

	u.stage("downgrade, killed and resumed")
	checkCertificates := u.rememberCertificates()
	begin, journal := time.Now(), u.watchNextCase()
	last := u.start(strings.Fields("restore vault:" + backup + " --downgrade" + acceptLoss)...)
	killed := last.killAfter(journal, "put-in-place")
	output := last.wait().output()
	if killed {
		last = u.salvor("case resume " + u.newestCase())
		output += last.output()
	} else {
		u.Error("the downgrade ended before it had replaced a data dir")
	}
	last.mustSucceed()
	u.checkVerdict(begin)
	u.finishDowngrade(output)
	checkCertificates()
	u.upgradeAgain()
}

// rollBackPatchRelease imitates a patch release on some nodes by giving their images another tag. The
// downgrade must change one node at a time, and leave etcd alone.
func (u *upgradeBench) rollBackPatchRelease(hosts ...string) {
	u.Helper()
	const patchRelease = "1.31.5"
	u.stage("install a patch release")
	guard := u.salvor("backup guard -- true")
	guard.mustSucceed()
	backup := u.guardedBackup(guard)
	for _, host := range hosts {
		for _, name := range controlPlanePrograms() {
			u.tagImage(host, build.Image(name, "v"+oldKubernetes), build.Image(name, "v"+patchRelease))
		}
		u.editImageTags(host, oldKubernetes, patchRelease)
	}
	u.awaitStaticPods()

	u.stage("downgrade the patch release")
	pids := u.etcdPIDs()
	restore := "restore vault:" + backup + " --downgrade --yes" // approves only a plan that loses nothing
	run, mostDown := u.start(strings.Fields(restore)...), 0
	for !run.endsWithin(200 * time.Millisecond) {
		down, err := apiServersDown()
		u.must(err)
		mostDown = max(mostDown, down)
	}
	run.wait().wantCode(0)
	if mostDown > 1 {
		u.Errorf("%d API servers were down at the same time, want at most one", mostDown)
	}
	if now := u.etcdPIDs(); !slices.Equal(now, pids) {
		u.Errorf("etcd was restarted: got the PIDs %v, want %v", now, pids)
	}
	u.checkOldFiles()
	for _, host := range hosts { // if the downgrade has failed, the next stages can still run
		u.editImageTags(host, patchRelease, oldKubernetes)
	}
	u.awaitStaticPods()
	u.ledger.checkKept(u.ledger.acknowledged())
}

// editImageTags changes the Kubernetes version in those of a node's manifests that have it. The temporary
// file is in another directory, where the kubelet does not read it.
func (u *upgradeBench) editImageTags(host, from, to string) {
	u.Helper()
	u.shell(host, fmt.Sprintf(`set -e; for file in $(grep -lF :v%s %s/*.yaml); do
		cp -p $file /root/edited; sed -i 's/:v%[1]s$/:v%[3]s/' /root/edited; mv /root/edited $file; done`, from, manifestDir, to))
}

func (u *upgradeBench) etcdPIDs() (pids []string) {
	u.Helper()
	for _, host := range u.controlPlanes() {
		pid, err := u.on(host, "pgrep -ox etcd")
		u.must(err)
		pids = append(pids, pid)
	}
	return pids
}

// apiServersDown returns the number of API servers that the load balancer does not use.
func apiServersDown() (int, error) {
	backends, err := layout.Backends()
	down := 0
	for _, status := range backends {
		if !strings.HasPrefix(status, "UP") {
			down++
		}
	}
	return down, err
}

// repairUpgradedNode breaks a kubelet's flags. The last known good state may be from before the upgrade,
// and the repair must not bring back its manifests.
func (u *upgradeBench) repairUpgradedNode(host string) {
	u.Helper()
	u.stage("upgraded cluster: repair")
	checkRestored := u.rememberFiles(host, kubeletFiles+" "+manifestDir+"/*.yaml")
	u.shell(host, misnameKubeletFlag)
	u.eventually("a repair for the kubelet's flag", func() error {
		out, _, _ := u.try("salvor", "diagnose", "--verbose=false")
		if !strings.Contains(out, "Repair:") || !strings.Contains(out, "--node-address") {
			return errors.New("the diagnosis does not propose it")
		}
		return nil
	})
	u.salvor("recover --yes").wantCode(0)
	checkRestored()
	// If the repair has failed, the next stages can still run.
	u.shell(host, "if grep -q -e --node-address= "+kubeletFlags+"; then sed -i s/--node-address=/--node-ip=/ "+kubeletFlags+"; systemctl restart kubelet; fi")
	u.nodesReady()
	u.awaitStaticPods()
}

// recoverUpgradedMajority wipes two data dirs and recovers. That starts a new timeline of the shipped
// log, for which the agents take a backup.
func (u *upgradeBench) recoverUpgradedMajority() {
	u.Helper()
	u.stage("upgraded cluster: lost majority")
	u.wipeDataDirs(u.controlPlanes()[1:]...)
	u.awaitScenario("majority-lost")
	begin := time.Now()
	u.salvor("recover" + acceptLoss).mustSucceed()
	u.checkVerdict(begin)
	u.nodesReady()
	u.ledger.checkKept(u.ledger.acknowledged())
	u.scaleUp()
	u.checkVersions()

	u.stage("upgraded cluster: backup by the agents")
	u.eventually("a proven backup of the recovered cluster", func() error {
		all, err := u.backups()
		if err == nil && !slices.ContainsFunc(all, func(b listedBackup) bool { return b.Created.After(begin) && b.Proof == "passed" }) {
			err = fmt.Errorf("none of %d backups is new and proven", len(all))
		}
		return err
	})
	u.salvor("vault ls")
	u.checkLogShipping()
	u.awaitStaticPods()
}

func (u *upgradeBench) checkLogShipping() {
	u.Helper()
	u.eventually("the shipped log to be current", func() error {
		_, _, err := u.try("salvor", "vault", "status")
		return err
	})
	u.salvor("vault status")
}
