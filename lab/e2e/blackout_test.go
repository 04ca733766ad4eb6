package e2e

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/lab/labtest"
	"github.com/salvor-project/salvor/lab/state"
	"github.com/salvor-project/salvor/test/sample"
)

// TestBlackoutRebuild cuts the power of all control plane machines after steps of a rebuild, and resumes
// the case each time. The ledger keeps writing, so the writes that the new cluster acknowledges count too.
func TestBlackoutRebuild(t *testing.T) {
	rebuildThroughBlackouts(t, "all", action.KindSalvage, action.KindSetAside, action.KindPutInPlace, action.KindAwaitAPI)
}

// TestBlackoutServeFirst is like TestBlackoutRebuild, for a rebuild of one member that the others join.
func TestBlackoutServeFirst(t *testing.T) {
	rebuildThroughBlackouts(t, "one", action.KindBuildMember, action.KindAwaitAPI, action.KindAddLearner, action.KindPromoteLearner)
}

func rebuildThroughBlackouts(t *testing.T, members string, sampled ...action.Kind) {
	b := newBench(t)
	b.wipeDataDirs(b.controlPlanes()[1:]...)
	b.syncDisks(b.controlPlanes()...)
	b.init()
	b.awaitScenario("majority-lost")
	b.runCaseThroughBlackouts(sampled, "recover", "--rebuild", members, "--yes", "--accept-loss", "unknown")
	b.ledger.close()
	b.checkUnfenced()
	b.checkRecovered()
}

// TestBlackoutRepair is like TestBlackoutRebuild, for the repair of one node's kubelet and another's API server.
func TestBlackoutRepair(t *testing.T) {
	labtest.Only(t, "kubeadm")
	b := newBench(t)
	b.protectAndRecord("cp-2", "cp-3")
	checkFlags := b.rememberFiles("cp-2", kubeletFlags)
	checkManifest := b.rememberFiles("cp-3", "/etc/kubernetes/manifests/kube-apiserver.yaml")
	b.shell("cp-2", misnameKubeletFlag)
	b.shell("cp-3", outageFunctions+"flag --feature-gates=RemoveSelfLink=false; rm /root/edited; kill -9 $(pidof kube-apiserver)")
	b.syncDisks("cp-2", "cp-3")
	b.awaitPlan("kubeadm-flags.env", "kube-apiserver.yaml")
	b.runCaseThroughBlackouts([]action.Kind{action.KindEditFiles, action.KindRestartUnit, action.KindAwaitAPI}, "recover", "--yes")
	checkFlags()
	checkManifest()
	b.ledger.close()
	b.checkRecovered()
}

// runCaseThroughBlackouts runs a salvor command that starts a case. It cuts the power after the first step of
// each sampled kind, or after every step in an exhaustive run, and resumes the case until it is verified.
// Steps that end at the same time share a cut.
func (b *bench) runCaseThroughBlackouts(sampled []action.Kind, args ...string) {
	b.Helper()
	begin, journal := time.Now(), b.watchNextCase()
	var covered []plan.StepID
	newlyDone := func() []plan.StepID {
		return slices.DeleteFunc(journal.doneSteps(), func(id plan.StepID) bool { return slices.Contains(covered, id) })
	}
	isDue := func(id plan.StepID) bool { return sample.Exhaustive() || slices.Contains(sampled, id.Kind()) }
	cuts := 0
	for b.blackoutWhen(func() bool { return slices.ContainsFunc(newlyDone(), isDue) }, args...) {
		steps := newlyDone()
		covered, cuts = append(covered, steps...), cuts+1
		sampled = slices.DeleteFunc(sampled, func(kind action.Kind) bool {
			return slices.ContainsFunc(steps, func(id plan.StepID) bool { return id.Kind() == kind })
		})
		b.Logf("power cut %d at %.0f s, with %d writes acknowledged, after %v", cuts, time.Since(begin).Seconds(), len(b.ledger.acknowledged()), steps)
		args = []string{"case", "resume", filepath.Base(journal.dir)}
		// The operator's journal survives, so a resume trusts that its steps are done. Once, it has only the mirrors.
		if cuts == 1 {
			b.must(os.RemoveAll(journal.dir))
		}
	}
	if len(sampled) > 0 {
		b.Errorf("the power was never cut after a step of the kinds %v", sampled)
	}
	b.logMeasurement("%d power cuts in a case of %d steps", cuts, len(journal.doneSteps()))
	b.checkVerdict(begin)
}

// journalWatcher follows the journal of a case that may not exist yet.
type journalWatcher struct {
	// pattern matches the directories of all cases, and older lists those to ignore.
	pattern string
	older   []string
	dir     string
	size    int64
	done    []plan.StepID
}

// watchNextCase returns a watcher for the next case that the operator starts.
func (b *bench) watchNextCase() *journalWatcher {
	w := &journalWatcher{pattern: filepath.Join(b.dir, ".local/state/salvor/cases/[0-9]*")}
	w.older, _ = filepath.Glob(w.pattern) // the pattern is valid
	return w
}

// doneSteps returns the steps that the journal has shown as done so far. It is cheap enough to poll.
func (w *journalWatcher) doneSteps() []plan.StepID {
	if w.dir == "" {
		all, _ := filepath.Glob(w.pattern)
		i := slices.IndexFunc(all, func(dir string) bool { return !slices.Contains(w.older, dir) })
		if i < 0 {
			return nil
		}
		w.dir = all[i]
	}
	path := filepath.Join(w.dir, casefile.JournalFile)
	if info, err := os.Stat(path); err == nil && info.Size() != w.size {
		w.size = info.Size()
		entries, _ := casefile.ReadJournal(path) // salvor reports a damaged journal when it resumes
		for _, e := range entries {
			if e.Event == casefile.EventDone && !slices.Contains(w.done, e.Step) {
				w.done = append(w.done, e.Step)
			}
		}
	}
	return slices.Clone(w.done)
}

// blackoutWhen runs salvor until due returns true. It then kills salvor and calls blackout. It returns false
// if salvor has succeeded before that, and fails the test if salvor fails.
func (b *bench) blackoutWhen(due func() bool, args ...string) bool {
	b.Helper()
	cmd, out, said := b.command("salvor", args...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	b.must(cmd.Start())
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }()
	for !due() {
		select {
		case err := <-ended:
			if err != nil {
				b.Fatalf("salvor %s: %v\n%s%s", strings.Join(args, " "), err, lastLines(out.String(), 40), lastLines(said.String(), 40))
			}
			return false
		case <-time.After(2 * time.Millisecond):
		}
	}
	// Salvor is only suspended until the machines are off. They would clean up if its connections closed.
	_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGSTOP)
	defer func() {
		_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL)
		<-ended
	}()
	b.blackout()
	return true
}

// blackout cuts the power of all control plane machines at once, and boots them again.
func (b *bench) blackout() {
	b.Helper()
	b.must(state.Site().Cut(b.ctx, b.lab.ControlPlanes()...))
	b.run("lab", "power", "on", "all")
	b.onControlPlanes("until systemctl is-active --quiet multi-user.target; do sleep 0.2; done")
}

// TestBlackoutBackup cuts the power of all control plane machines, which also hold the vault, at steps of a
// backup and right after one. The next backup must succeed, and every copy that was reported as stored must
// still be intact.
func TestBlackoutBackup(t *testing.T) {
	b := newBench(t)
	b.protect()
	var stored []storedCopy
	// A backup has no journal. Each of its steps leaves a file in the backup's directory.
	for _, file := range sample.First(2, "manifest.json", ".etcd.snapshot.*.partial", "lock.*", "etcd.snapshot.*", "bundle.tar.*", "receipts*") {
		stored = append(stored, b.backUp()...)
		older := b.vaultFiles("")
		inNewBackup := func(path string) bool { return !slices.Contains(older, filepath.Dir(path)) }
		if !b.blackoutWhen(func() bool { return slices.ContainsFunc(b.vaultFiles(file), inNewBackup) }, "backup") {
			t.Fatalf("the backup ended before it had written %s", file)
		}
		t.Logf("power cut after %s, with %d writes acknowledged", file, len(b.ledger.acknowledged()))
		b.checkStored(stored)
		b.awaitHealthy()
	}
	stored = append(stored, b.backUp()...)
	b.blackout()
	b.checkStored(stored)
	b.awaitHealthy()
	b.run("salvor", "vault", "prove", stored[len(stored)-1].Backup)
	b.checkStored(append(stored, b.backUp()...))
	b.ledger.close()
	b.checkRecovered()
}

// awaitHealthy waits until the diagnosis finds nothing wrong. It waits for the nodes first, because repeated
// diagnoses would slow down the machines that are booting.
func (b *bench) awaitHealthy() {
	b.Helper()
	b.nodesReady()
	b.awaitScenario("healthy")
}

// storedCopy is one backup on one target.
type storedCopy struct {
	Backup, Target string
	OK             bool
	Why            string
}

// backUp takes a backup, which must succeed on all targets, and returns its copies.
func (b *bench) backUp() []storedCopy {
	b.Helper()
	var result struct {
		Manifest struct{ ID string }
		Targets  []storedCopy
	}
	b.must(json.Unmarshal([]byte(b.run("salvor", "backup", "-o", "json")), &result))
	if len(result.Targets) != len(b.controlPlanes()) {
		b.Fatalf("got the copies %+v, want one on each control plane node", result.Targets)
	}
	for i := range result.Targets {
		result.Targets[i].Backup = result.Manifest.ID
	}
	return result.Targets
}

// vaultFiles returns the files of all backups on all nodes that match a pattern. The empty pattern matches
// the backups' directories.
func (b *bench) vaultFiles(pattern string) (paths []string) {
	for _, m := range b.lab.ControlPlanes() {
		found, err := filepath.Glob(filepath.Join(state.Site().Root(m), backupDir, "backups", "*", pattern))
		b.must(err)
		paths = append(paths, found...)
	}
	return paths
}

// checkStored reads all backups back. The stored copies must be among them, and no copy with a manifest
// may be damaged. A power cut can leave a target without the manifest; vault check reports that copy as a leftover.
func (b *bench) checkStored(stored []storedCopy) {
	b.Helper()
	out, said, err := b.try("salvor", "vault", "check", "--all", "-o", "json") // an interrupted backup may lack copies
	type problem struct{ Code, Backup, Target, Object, Text string }
	var result struct {
		Copies   []storedCopy
		Problems []problem
	}
	if jsonErr := json.Unmarshal([]byte(out), &result); jsonErr != nil {
		b.Fatalf("vault check: %v\n%s%s", err, out, said)
	}
	var problems []string
	for _, c := range stored {
		if !slices.Contains(result.Copies, c) {
			problems = append(problems, fmt.Sprintf("%s was stored on %s, but is not intact there", c.Backup, c.Target))
		}
	}
	for _, c := range result.Copies {
		uploadWasCut := slices.ContainsFunc(result.Problems, func(p problem) bool {
			return p.Code == "leftover" && p.Backup == c.Backup && p.Target == c.Target && p.Object == ""
		})
		if !c.OK && !uploadWasCut {
			problems = append(problems, fmt.Sprintf("%s on %s: %s", c.Backup, c.Target, c.Why))
		}
	}
	for _, p := range result.Problems { // a backup whose only manifest is torn has no copies
		if p.Code != "leftover" {
			problems = append(problems, p.Text)
		}
	}
	if len(problems) > 0 {
		b.Fatalf("%s\n%s", strings.Join(problems, "\n"), out)
	}
}
