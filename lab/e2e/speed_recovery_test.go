package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/lab/machine"
	"github.com/salvor-project/salvor/lab/proc"
	"github.com/salvor-project/salvor/lab/state"
)

// runs returns the number of runs of which a result is the median.
func runs() int {
	if testing.Short() {
		return 1
	}
	return 3
}

func (s *speedRun) measureSmall() {
	const work = "Two of three disks lost"
	s.useLab()
	floor := s.floor()
	s.report.addRatio(work+": first write", s.loseTwoDisks(work, "true"), 1.9, "the floor", floor)
}

func (s *speedRun) measureStopped() {
	s.useLab()
	s.loseTwoDisks("Two of three disks lost, all kubelets stopped", "systemctl stop kubelet")
}

// loseTwoDisks compares Salvor with the script, and returns Salvor's time. The survivor runs a command first.
func (s *speedRun) loseTwoDisks(work, onSurvivor string) float64 {
	s.awaitControlPlane()
	s.init()
	planes := s.lab.ControlPlanes()
	var salvor []recoveryTimes
	var script []float64
	for range runs() {
		s.removeLeftovers()
		s.awaitControlPlane()
		writes := s.lastWrites()
		s.must(s.sshAll(planes[:1], onSurvivor))
		s.loseDisks(planes[1:])
		salvor = append(salvor, s.timeSalvor(work, writes))
		script = append(script, s.timeScript(planes[1:], s.scriptFromSurvivor))
	}
	goal := 2.0
	if strings.HasPrefix(s.lab.Kubernetes, "1.31") { // its kubelets make the script wait for the load balancer
		goal = 3
	}
	return s.addRecoveries(work, salvor, goal, script)
}

// addRecoveries reports the medians of several runs, and returns Salvor's time to the first write.
func (s *speedRun) addRecoveries(work string, salvor []recoveryTimes, goal float64, script []float64) float64 {
	var firstWrite, rest []float64
	for _, r := range salvor {
		firstWrite, rest = append(firstWrite, r.firstWrite), append(rest, r.verdict-r.firstWrite)
	}
	s.compareWithScript(work, median(firstWrite), goal, median(script))
	s.report.addRatio(work+": from the first write until verified", median(rest), 1, "the time to the first write", median(firstWrite))
	return median(firstWrite)
}

// measureManifest adds an unknown flag to every API server. The baseline is an operator who knows the cause and has a copy.
func (s *speedRun) measureManifest() {
	const work, manifest = "A wrong flag in all API servers' manifests", "/etc/kubernetes/manifests/kube-apiserver.yaml"
	s.useLab()
	s.awaitControlPlane()
	s.protectAndRecord(s.controlPlanes()...)
	planes := s.lab.ControlPlanes()
	s.must(s.sshAll(planes, "cp -p "+manifest+" /root/good.yaml"))
	timeRepair := func(name string, repair func() error) span {
		s.must(s.sshAll(planes, `sed 's/^\( *- \)kube-apiserver$/&\n\1--no-such-flag/' /root/good.yaml >/root/bad.yaml; mv /root/bad.yaml `+manifest+
			"; pkill -9 -x kube-apiserver || :")) // an API server with open watches would need its whole grace period
		time.Sleep(reactionTime)
		outage, err := s.timeOutage(name, repair)
		s.must(err)
		s.awaitControlPlane()
		return outage
	}
	var salvor, byHand []float64
	for range runs() {
		outage := timeRepair("salvor", func() error { _, err := s.countReads("recover", "--yes"); return err })
		s.addProfile(work, outage.begin)
		salvor = append(salvor, outage.seconds())
		byHand = append(byHand, timeRepair("by hand", func() error { return s.sshAll(planes, "cp /root/good.yaml "+manifest) }).seconds())
	}
	s.report.addRatio(work+": first write", median(salvor), 1.3, "putting the file back by hand", median(byHand))
	s.run("salvor", "protect", "--remove", "--yes")
}

func (s *speedRun) measureLarge() {
	const work = "2 GB, two of three disks lost"
	s.useLargeLab()
	s.init()
	lost := s.lab.ControlPlanes()[1:]
	writes := s.lastWrites()
	s.loseDisks(lost)
	r := s.timeSalvor(work, writes)
	s.addCounts(work, r)
	baselines := fmt.Sprintf("floor %.2f s, copy %.2f s (over SSH %.2f s)", s.large.floor, s.large.localCopy, s.large.sshCopy)
	s.report.addBudget(work+": first write", "at most the floor + 2 copies", baselines, r.firstWrite, s.large.floor+2*s.large.localCopy)
	script := s.timeScript(lost, s.scriptFromSurvivor)
	s.compareWithScript(work, r.firstWrite, 2, script)
	s.report.addRatio(work+": verified", r.verdict, 1.5, "the script's first write", script)
}

func (s *speedRun) measureS3() {
	const work = "2 GB, all disks lost, backup and shipped log in S3"
	s.useLargeLab()
	lost := s.lab.ControlPlanes()
	s.protectWithBucket()
	writes := s.lastWrites() // only the log has them, and it is shipped while the script's snapshot is taken
	download := s.publishSnapshot(lost)
	s.must(s.sshAll(lost, "systemctl stop salvor-agent"))
	alone := timed(func() { s.must(s.sshAll(lost[:1], download+" >/root/db; rm /root/db")) })
	var salvor []recoveryTimes
	var script []float64
	for i := range runs() {
		if i > 0 {
			s.removeLeftovers()
			s.awaitControlPlane()
		}
		s.loseDisks(lost)
		salvor = append(salvor, s.timeSalvor(work, writes))
		if i == 0 {
			s.addCounts(work, salvor[0])
		}
		script = append(script, s.timeScript(lost, func() error { return s.scriptFromS3(download) }))
	}
	firstWrite := s.addRecoveries(work, salvor, 2.5, script)
	baselines := fmt.Sprintf("download %.2f s, floor %.2f s", alone, s.large.floor)
	s.report.addBudget(work+": first write", "at most 1.5 × (download + floor)", baselines, firstWrite, 1.5*(alone+s.large.floor))
	s.timeApproval(work, lost, writes, firstWrite)
}

// timeApproval reads the plan first, and then approves it with a flag. atOnce is the time without that first run.
func (s *speedRun) timeApproval(work string, lost []machine.Machine, writes *ledger, atOnce float64) {
	s.removeLeftovers()
	s.awaitControlPlane()
	s.loseDisks(lost)
	s.expect(exit.Stopped, "recover", "--accept-loss")
	s.report.addRatio(work+": first write after reading the plan", s.timeSalvor(work+", after reading the plan", writes).firstWrite, 1, "the time without that", atOnce)
}

// publishSnapshot puts a zstd snapshot into the bucket, and returns a command with which the machines print its content.
func (s *speedRun) publishSnapshot(machines []machine.Machine) string {
	file := filepath.Join(s.s3.Root, "plane", "plain.db")
	s.saveSnapshot(machines[0], file)
	s.must(proc.Run(s.ctx, "zstd", "-q", "--rm", file))
	zstd, err := exec.LookPath("zstd")
	s.must(err)
	for _, m := range machines {
		s.must(proc.Run(s.ctx, "cp", zstd, state.Site().Root(m)+"/root/zstd"))
	}
	return s.downloadCommand("plane", "plain.db.zst") + " | /root/zstd -d"
}

// recoveryTimes are counted from the start of the command.
type recoveryTimes struct {
	firstWrite, verdict float64
	// written is what the nodes wrote to their disks before the first write, and relayed what the
	// workstation read, apart from its own binary. Both are in bytes.
	written, relayed float64
}

// timeSalvor times `salvor recover` and reports its profile. It fails unless the recovery is verified
// and has kept the writes.
func (s *speedRun) timeSalvor(work string, writes *ledger) recoveryTimes {
	r := recoveryTimes{written: -s.diskWrites()}
	outage, failure := s.timeOutage("salvor", func() (err error) {
		r.relayed, err = s.countReads("recover", "--yes", "--accept-loss", "unknown")
		return err
	}, func() { r.written += s.diskWrites() })
	if failure != nil {
		s.Error(failure) // the profile shows how far it got
	}
	s.addProfile(work, outage.begin)
	if failure == nil {
		s.checkVerdict(outage.begin)
		writes.check()
	}
	if s.Failed() {
		s.FailNow()
	}
	verdict, err := os.Stat(filepath.Join(s.caseDir(), casefile.VerdictFile))
	s.must(err)
	r.firstWrite, r.verdict = outage.seconds(), verdict.ModTime().Sub(outage.begin).Seconds()
	s.report.addSection("First write after %.1f s, verdict after %.1f s. The last %d acknowledged writes were kept.",
		r.firstWrite, r.verdict, len(writes.names))
	return r
}

// addProfile reports the steps of the newest case, and the slow calls before them.
func (s *speedRun) addProfile(work string, begin time.Time) {
	journal, err := casefile.ReadJournal(filepath.Join(s.caseDir(), casefile.JournalFile))
	s.must(err)
	kinds := spansByKind(spans(journal))
	if len(kinds) == 0 {
		s.Fatal("the recovery completed no step")
	}
	before := span{"before the first step", begin, kinds[0].begin}
	slow := slices.DeleteFunc(s.calls, func(c span) bool { return c.begin.After(before.end) || c.seconds() < 0.1 })
	s.calls = nil
	s.report.addSection("### %s\n\n```%s\n```", work, timeline(slices.Concat(slow, []span{before}, kinds), begin))
}

// timeScript repeats the failure, and returns the prepared script's time to the first write.
func (s *speedRun) timeScript(lost []machine.Machine, script func() error) float64 {
	s.removeLeftovers()
	s.awaitControlPlane()
	s.loseDisks(lost)
	outage, err := s.timeOutage("script", script)
	s.must(err)
	return outage.seconds()
}

func (s *speedRun) compareWithScript(work string, salvor, goal, script float64) {
	s.report.add(work+": first write", fmt.Sprintf("%g × as fast as the prepared script", goal), fmt.Sprintf("%.2f s", script),
		fmt.Sprintf("%.2f s, %.2f × as fast", salvor, script/salvor), script/salvor >= goal)
}

// reactionTime is how long a very fast operator needs to begin a recovery.
const reactionTime = 20 * time.Second

// loseDisks empties the machines' data dirs, and waits for reactionTime.
// The API servers are left running, and hang.
func (b *bench) loseDisks(lost []machine.Machine) {
	b.must(b.sshAll(lost, killCommand("etcd")+"; find /var/lib/etcd -mindepth 1 -delete"))
	reacted := time.After(reactionTime)
	b.must(b.sshAll(lost, "sync"))
	<-reacted
}
