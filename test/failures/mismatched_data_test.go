package failures

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/test/etcds"
	"github.com/salvor-project/salvor/test/wait"
)

// A copy of another member's data dir counts neither as a second vote nor as independent evidence,
// and the plan must not remove the member that it was copied from.
func TestIntegrationADataDirCopiedToAnotherMember(t *testing.T) {
	t.Parallel()
	l := newLab(t).up()
	l.put("m1", 5)
	l.kill("m1", "m2", "m3")
	l.must(os.RemoveAll(l.member("m3").DataDir))
	l.must(os.CopyFS(l.member("m3").DataDir, os.DirFS(l.member("m1").DataDir)))
	l.start("m1")
	l.start("m2")
	l.await("m1")
	if d := l.wantFinding(rules.DirOfOtherMember); d.Scenario != diagnose.MemberLost {
		t.Errorf("with a live quorum: %s", d.Scenario)
	}
	f := l.facts()
	p, err := plan.Build(f, diagnose.Diagnose(f), plan.Choices{Case: "case", Token: "token"})
	l.must(err)
	m1, _ := f.Member("m1")
	for _, s := range p.Steps {
		if a, is := s.Action.(action.RemoveMember); is && a.ID == m1.Live.Value.MemberID {
			t.Errorf("%s removes m1", s.ID)
		}
	}
	l.kill("m1", "m2")
	l.must(os.RemoveAll(l.member("m2").DataDir))
	if c, _ := l.diagnose().Chosen(); c.Kind != selection.FromSurvivor || c.Loss.None() {
		t.Errorf("one WAL and its copy: %s, which loses %+v", c.ID, c.Loss)
	}
}

// A member that was restored with the old token is started only together with members that were
// restored from the same snapshot.
func TestIntegrationRestoredWithTheOldToken(t *testing.T) {
	t.Parallel()
	l := newLab(t).up()
	first, second := filepath.Join(l.dir, "first.db"), filepath.Join(l.dir, "second.db")
	for _, to := range []string{first, second} {
		l.put("m1", 3)
		l.mustCtl("m1", "snapshot", "save", to)
	}
	l.kill("m1", "m2", "m3")
	l.restore("m3", first, l.restoreFlags("m3")...)
	if d := l.wantFinding(rules.RestoredBeside); d.Members[2].State != cluster.StateDamaged || d.Level.Data != diagnose.D0 {
		t.Errorf("one was restored: %s %+v", d.Level, d.Members)
	}
	l.restore("m1", first, l.restoreFlags("m1")...)
	for _, x := range []struct {
		snapshot string
		want     diagnose.Scenario
	}{{second, diagnose.Rewound}, {first, diagnose.Stopped}} {
		l.restore("m2", x.snapshot, l.restoreFlags("m2")...)
		if d := l.diagnose(); d.Scenario != x.want {
			t.Errorf("all were restored, m2 from %s: %s, want %s", filepath.Base(x.snapshot), d.Scenario, x.want)
		}
	}
	l.start("m1")
	l.start("m2")
	l.await("m1")
	l.put("m1", 3)
	for _, f := range l.wantFinding(rules.RestoredBeside).Findings {
		if f.Code == rules.RestoredBeside && f.Confidence != rules.Possible {
			t.Errorf("all were restored and m3 is behind: confidence is %s, want possible", f.Confidence)
		}
	}
}

// After an upgrade that skips minor versions, restarts keep failing and only a rebuild helps.
func TestIntegrationSkippedVersion(t *testing.T) {
	l := newLab(t).useVersion(etcds.V3_4, "m1", "m2", "m3").up()
	l.put("m1", 5)
	for range wait.Attempts() {
		if !slices.ContainsFunc(l.facts().Hosts, func(h cluster.HostFacts) bool { return h.Members[0].Disk.Value.DB.Value.ClusterVersion != "3.4.0" }) {
			break // all members have recorded the cluster version
		}
	}
	l.kill("m1", "m2", "m3")
	l.useVersion(etcds.V3_7_3, "m1", "m2", "m3").start("m1")
	l.awaitExit("m1")
	if c, _ := l.wantFinding(rules.VersionSkipped).Chosen(); c.Kind != selection.FromSurvivor || !c.Loss.None() {
		t.Errorf("%s is chosen, which loses %+v", c.ID, c.Loss)
	}
}

// Damaged data dirs were moved away, and the members started empty.
func TestIntegrationDamagedDataWasMovedAway(t *testing.T) {
	t.Parallel()
	l := newLab(t).up()
	l.put("m1", 60)
	l.kill("m1", "m2", "m3")
	for _, m := range l.cfg.Members {
		l.must(os.Truncate(m.DB(), 4096))
		l.must(os.Rename(m.DataDir, m.DataDir+".bak"))
	}
	l.up()
	if d := l.wantFinding(rules.HistoryRewound); d.Scenario != diagnose.Rewound {
		t.Errorf("while they serve: %s", d.Scenario)
	}
	l.kill("m1", "m2", "m3")
	for _, c := range l.wantFinding(rules.HistoryRewound).Candidates {
		if c.Integrity != selection.Unusable && c.Loss.None() {
			t.Errorf("%s claims no loss", c.ID)
		}
	}
}

// salvor.yaml names the parent of the real data dir, and a wrapper script hides etcd's flags. The
// real data dir must not be mistaken for a copy to rebuild from.
func TestIntegrationConfiguredDataDirIsParentOfRealOne(t *testing.T) {
	t.Parallel()
	l := newLab(t).up()
	l.put("m1", 5)
	l.kill("m1", "m2", "m3")
	for i, m := range l.cfg.Members {
		real, script := filepath.Join(m.DataDir, "default"), filepath.Join(l.dir, m.Name+".sh")
		l.must(os.Mkdir(real, 0o700))
		l.must(os.Rename(filepath.Join(m.DataDir, "member"), filepath.Join(real, "member")))
		l.must(os.WriteFile(script, []byte("#!/bin/sh\nD="+real+"\nexec "+m.Run.Process.Command[0]+" --data-dir=$D\n"), 0o700))
		l.cfg.Members[i].Run.Process.Command = []string{script}
	}
	f := l.facts()
	p, err := plan.Build(f, diagnose.Diagnose(f), plan.Choices{Case: "case", Token: "token"})
	if !errors.Is(err, plan.ErrRefused) || !strings.Contains(err.Error(), "correct dataDir") {
		t.Errorf("%d steps, %v", len(p.Steps), err)
	}
}
