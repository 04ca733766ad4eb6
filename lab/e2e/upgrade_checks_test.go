package e2e

import (
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

// The findings of an upgrade.
const (
	upgradeRunning  = "kubernetes-upgrade-running"
	upgradeHalfDone = "kubernetes-upgrade-half-done"
)

const acceptLoss = " --yes --accept-loss unknown"

var (
	printedDowngrade = regexp.MustCompile(`salvor restore vault:(\S+) --downgrade`)
	printedUndelete  = regexp.MustCompile("`salvor (undelete --all --source [^`]+ --created-after [^`]+)`")
	progressCounter  = regexp.MustCompile(`\[ *\d+/\d+\]`)
	kubeletMention   = regexp.MustCompile(`(?i).{0,200}kubelet.{0,300}`)
)

func (u *upgradeBench) backups() ([]listedBackup, error) {
	return (&testVault{bench: u.bench}).list()
}

// guardedBackup returns the ID in the command that a guard has printed, and checks that this backup is held.
func (u *upgradeBench) guardedBackup(guard *salvorRun) string {
	u.Helper()
	match := printedDowngrade.FindStringSubmatch(guard.stderr.String())
	if match == nil {
		u.Error("the guard did not print the downgrade command on stderr")
		return "newest"
	}
	all, err := u.backups()
	i := slices.IndexFunc(all, func(b listedBackup) bool { return b.ID == match[1] })
	if i < 0 || len(all[i].Holds) == 0 || !all[i].Holds[0].Until.After(time.Now()) {
		u.Errorf("want a hold on %s that ends in the future, got the backups %+v (error: %v)", match[1], all, err)
	}
	return match[1]
}

// checkFinding waits until the diagnosis has a finding, or no longer has it.
func (u *upgradeBench) checkFinding(code string, want bool) {
	u.Helper()
	u.eventually("the diagnosis", func() error {
		out, _, _ := u.try("salvor", "diagnose", "-o", "json")
		var d diagnosisJSON
		if err := json.NewDecoder(strings.NewReader(out)).Decode(&d); err != nil {
			return err
		}
		found := false
		for _, f := range d.Findings {
			found = found || string(f.Code) == code
		}
		if found != want {
			return fmt.Errorf("it has %s: got %t, want %t", code, found, want)
		}
		return nil
	})
}

// checkHalfDone checks that diagnose and status name both versions, and the commands to go on and to go back.
func (u *upgradeBench) checkHalfDone() {
	u.Helper()
	u.stage("diagnose the half-done upgrade")
	u.checkFinding(upgradeHalfDone, true)
	for _, command := range []string{"diagnose", "status"} {
		run := u.salvor(command)
		run.wantText(oldMinor, newMinor, "salvor restore vault:newest --downgrade")
		if text := unwrap(run.output()); !strings.Contains(text, "kubeadm upgrade apply v"+newKubernetes) && !strings.Contains(text, "kubeadm upgrade node") {
			u.Errorf("salvor %s did not print the kubeadm command that continues the upgrade", command)
		}
	}
}

// rememberCertificates is like rememberFiles, for everything that kubeadm renews on the control plane nodes.
func (u *upgradeBench) rememberCertificates() (check func()) {
	u.Helper()
	var checks []func()
	for _, host := range u.controlPlanes() {
		checks = append(checks, u.rememberFiles(host, "/etc/kubernetes/pki/{,etcd/}*.{crt,key} /etc/kubernetes/{admin,controller-manager,scheduler}.conf"))
	}
	return func() {
		u.Helper()
		for _, check := range checks {
			check()
		}
	}
}

func (u *upgradeBench) checkOldFiles() {
	u.Helper()
	for _, check := range u.fileChecks {
		check()
	}
}

// downgrade returns to the earlier minor version with the guide's command, and checks the result.
func (u *upgradeBench) downgrade(t *testing.T) {
	u.Helper()
	checkCertificates, begin := u.rememberCertificates(), time.Now()
	output := u.plainShell().Run(t, "lab-downgrade")
	u.checkVerdict(begin)
	u.finishDowngrade(output)
	checkCertificates()
}

// finishDowngrade does what the output of a downgrade leaves to the operator. The result must be a working
// cluster of the old version that has every acknowledged write.
func (u *upgradeBench) finishDowngrade(output string) {
	u.Helper()
	u.stage("check the downgraded cluster")
	u.ledger.close()
	u.nodesReady()
	u.ledger.checkKept(u.beforeUpgrade)
	if lost, err := u.ledger.lost(); len(lost) == 0 {
		u.Errorf("want the writes since the upgrade to be gone, but none is (error: %v)", err)
	}
	u.checkKubeadmConfig(oldKubernetes)

	u.stage("lift the quarantine, and bring over the later writes")
	u.salvor("workloads quarantine lift all --yes").wantCode(0)
	if matches := printedUndelete.FindAllStringSubmatch(unwrap(output), -1); len(matches) > 0 {
		command := strings.NewReplacer(`'`, "", `"`, "").Replace(matches[len(matches)-1][1])
		u.salvor(command + " --yes").wantCode(0)
	} else {
		u.Error("the downgrade did not print an undelete command")
	}
	u.expectOldControlPlane()
	u.checkVersions()
	u.checkOldFiles()

	u.stage("reinstall the old kubelets, and check that the cluster works")
	for _, m := range u.lab.Nodes() {
		if u.versions[nodeProcess{m.Name, "kubelet"}] == newKubernetes {
			u.checkKubeletNamed(output, m.Name)
			u.installKubelet(m.Name, oldKubernetes)
		}
	}
	u.checkRecovered()
	u.awaitStaticPods()
	u.checkFinding(upgradeHalfDone, false)
	u.salvor("status")
}

// checkKubeletNamed checks that a downgrade names a node's newer kubelet before its first step and after its last.
func (u *upgradeBench) checkKubeletNamed(output, host string) {
	u.Helper()
	parts := progressCounter.Split(unwrap(output), -1)
	for name, text := range map[string]string{"plan": parts[0], "verification": parts[len(parts)-1]} {
		mentions := strings.Join(kubeletMention.FindAllString(text, -1), "")
		if !strings.Contains(mentions, host) || !strings.Contains(mentions, newMinor) {
			u.Errorf("the %s does not say that the kubelet of %s has version %s", name, host, newMinor)
		}
	}
}
