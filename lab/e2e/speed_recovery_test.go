package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/lab/machine"
)

func (s *speedRun) measureSmall() {
	const work = "Two of three disks lost"
	s.useLab()
	floor := s.floor()
	s.awaitControlPlane()
	s.init()
	lost := s.lab.ControlPlanes()[1:]
	r := s.timeSalvor(work, lost, s.lastWrites())
	s.report.addRatio(work+": first write", r.firstWrite, 1.5, "the floor", floor)
	share := 100 * r.firstStep / r.firstWrite
	s.report.add(work+": before the first step", "at most 15% of the time to the first write", fmt.Sprintf("%.2f s", r.firstWrite),
		fmt.Sprintf("%.2f s, %.1f%%", r.firstStep, share), share <= 15)
	s.report.addRatio(work+": verdict", r.verdict, 3, "the floor", floor)
	s.compareWithScript(work, r, lost, s.scriptFromSurvivor)
}

func (s *speedRun) measureLarge() {
	const work = "2 GB, two of three disks lost"
	s.useLargeLab()
	s.init()
	lost := s.lab.ControlPlanes()[1:]
	r := s.timeSalvor(work, lost, s.lastWrites())
	s.compareWithCopy(work, r)
	s.compareWithScript(work, r, lost, s.scriptFromSurvivor)
}

func (s *speedRun) measureS3() {
	const work = "2 GB, all disks lost, backup in S3 without a shipped WAL"
	s.useLargeLab()
	s.append("  identity: " + s.vault().key + "\n")
	lost, writes := s.lab.ControlPlanes(), s.lastWrites()
	s.logMeasurement("backup: %.1f s", timed(func() { s.run("salvor", "backup") }))
	s.saveSnapshot(lost[0], filepath.Join(s.s3.Root, "plane", "plain.db"))
	download := s.downloadCommand("plane", "plain.db")
	r := s.timeSalvor(work, lost, writes)
	s.compareWithCopy(work, r)
	s.compareWithScript(work, r, lost, func() error { return s.scriptFromS3(download) })
}

// recoveryTimes are counted from the start of the command.
type recoveryTimes struct{ firstStep, firstWrite, verdict float64 }

// timeSalvor destroys data dirs, times `salvor recover` and reports its profile. It fails unless
// the recovery is verified and has kept the writes.
func (s *speedRun) timeSalvor(work string, lost []machine.Machine, writes *ledger) recoveryTimes {
	s.loseDisks(lost)
	outage, failure := s.timeOutage("salvor", func() error {
		if out, said, err := s.try("salvor", "recover", "--yes", "--accept-loss", "unknown"); err != nil {
			return fmt.Errorf("recover: %w\n%s%s", err, lastLines(out, 40), lastLines(said, 40))
		}
		return nil
	})
	if failure != nil {
		s.Error(failure) // the profile shows how far it got
	}
	before := s.addProfile(work, outage.begin)
	if failure == nil {
		s.checkVerdict(outage.begin)
		writes.check()
	}
	if s.Failed() {
		s.FailNow()
	}
	verdict, err := os.Stat(filepath.Join(s.caseDir(), casefile.VerdictFile))
	s.must(err)
	r := recoveryTimes{before.seconds(), outage.seconds(), verdict.ModTime().Sub(outage.begin).Seconds()}
	s.report.addSection("First write after %.1f s, verdict after %.1f s. The last %d acknowledged writes were kept.",
		r.firstWrite, r.verdict, len(writes.names))
	return r
}

// addProfile reports the steps of the newest case, and returns the span before the first.
func (s *speedRun) addProfile(work string, begin time.Time) span {
	journal, err := casefile.ReadJournal(filepath.Join(s.caseDir(), casefile.JournalFile))
	s.must(err)
	kinds := spansByKind(spans(journal))
	if len(kinds) == 0 {
		s.Fatal("the recovery completed no step")
	}
	before := span{"before the first step", begin, kinds[0].begin}
	s.report.addSection("### %s\n\n```%s\n```", work, timeline(append([]span{before}, kinds...), begin))
	return before
}

// compareWithCopy checks that a recovery has kept the large db's objects, and adds its result.
func (s *speedRun) compareWithCopy(work string, r recoveryTimes) {
	s.checkBulkObjects()
	baselines := fmt.Sprintf("floor %.2f s, copy %.2f s (over SSH %.2f s)", s.large.floor, s.large.localCopy, s.large.sshCopy)
	s.report.addBudget(work+": first write", "at most the floor + 1.5 × one copy", baselines, r.firstWrite, s.large.floor+1.5*s.large.localCopy)
}

// compareWithScript repeats the failure, and times the prepared script.
func (s *speedRun) compareWithScript(work string, r recoveryTimes, lost []machine.Machine, script func() error) {
	s.removeLeftovers()
	s.awaitControlPlane()
	s.loseDisks(lost)
	outage, err := s.timeOutage("script", script)
	s.must(err)
	speedup := outage.seconds() / r.firstWrite
	s.report.add(work+": first write", "3 × as fast as the prepared script", fmt.Sprintf("%.2f s", outage.seconds()),
		fmt.Sprintf("%.2f s, %.2f × as fast", r.firstWrite, speedup), speedup >= 3)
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
