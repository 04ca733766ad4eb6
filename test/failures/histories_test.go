package failures

import (
	"errors"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
	"github.com/salvor-project/salvor/internal/engine/plan"
)

// planFrom builds a plan from a source. An empty source lets Salvor choose.
func (l *lab) planFrom(source string) (plan.Plan, error) {
	f := l.facts()
	return plan.Build(f, diagnose.Diagnose(f), plan.Choices{Case: "case", Token: "token", Source: source})
}

// wantExplicitSource checks that there is no plan unless the source is named, and that the plan
// from that source does not claim to lose nothing.
func (l *lab) wantExplicitSource(source string) {
	l.t.Helper()
	if p, err := l.planFrom(""); err == nil {
		l.t.Errorf("%s was chosen automatically, want a refusal", p.Source.ID)
	}
	if p, err := l.planFrom(source); err != nil || p.Loss.NoneKnown() {
		l.t.Errorf("from %s: error %v, loss %+v; want a plan that warns of loss", source, err, p.Loss)
	}
}

// saveSnapshot saves a snapshot, writes more keys, and returns the snapshot's path.
func (l *lab) saveSnapshot(name string, more int) string {
	l.mustCtl("m1", "snapshot", "save", l.file(name))
	l.put("m1", more)
	return l.file(name)
}

// Two members start empty and reach a higher revision than the third, which has the only real data.
func TestIntegrationTwoEmptyMembersOvertakeTheThird(t *testing.T) {
	t.Parallel()
	l := newLab(t).up()
	l.put("m3", 4)
	l.kill("m3")
	for _, n := range []string{"m1", "m2"} {
		l.wipe(n)
	}
	l.start("m1", "--initial-cluster-token=new")
	l.start("m2", "--initial-cluster-token=new")
	l.await("m1")
	l.put("m1", 9)
	l.withCause(rules.ClusterIDMismatch).wantFinding(rules.DataLeftBehind)
	l.wantExplicitSource("quorum")
	l.kill("m1", "m2")
	l.wantExplicitSource("survivor:m3")
	l.must(os.Remove(l.member("m3").DB()))
	l.wantExplicitSource("disks") // m3's WAL still has the writes
}

// After a restore with a revision bump, the higher revision belongs to the older data.
func TestIntegrationRestoredByHandWithABump(t *testing.T) {
	t.Parallel()
	l := newLab(t).up()
	snapshot := l.saveSnapshot("s.db", 8)
	l.put("m3", 1)
	l.kill("m1", "m2", "m3")
	restore := func(n string) {
		l.restore(n, snapshot, append(l.restoreFlags(n), "--initial-cluster-token=new", "--bump-revision=1000000000", "--mark-compacted")...)
	}
	restore("m1")
	restore("m2")
	l.wantExplicitSource("disks")

	f := l.facts()
	f.Hosts[0].BuiltClusters = append(f.Hosts[0].BuiltClusters, diagnose.Diagnose(f).ClusterID.Value)
	if d := diagnose.Diagnose(f); d.Scenario == diagnose.Rewound {
		t.Errorf("a member left over from Salvor's own rebuild is reported as a second history: %v", d.Findings)
	}

	l.must(os.Rename(l.member("m3").DataDir, l.member("m3").DataDir+".bak"))
	restore("m3")
	if c, _ := l.diagnose().Chosen(); c.Loss.NoneKnown() {
		t.Errorf("%s claims no loss, although the old data dir has newer writes", c.ID)
	}
}

// A production cluster has a high revision, which a restore keeps.
func TestIntegrationOldDataDirsAreFoundAfterARestoreAtAHighRevision(t *testing.T) {
	t.Parallel()
	l := newLab(t).up()
	restoreAll := func(snapshot string, flags ...string) {
		l.kill("m1", "m2", "m3")
		for _, m := range l.cfg.Members {
			l.restore(m.Name, snapshot, append(l.restoreFlags(m.Name), flags...)...)
		}
		l.up()
	}
	restoreAll(l.saveSnapshot("first.db", 1), "--bump-revision=5000000", "--mark-compacted")
	nightly, m1 := l.saveSnapshot("nightly.db", 20), l.member("m1")
	l.kill("m1")
	l.must(os.Rename(m1.DataDir, m1.DataDir+".bak"))

	for _, flags := range [][]string{nil, {"--bump-revision=1000000000", "--mark-compacted"}} {
		restoreAll(nightly, flags...)
		source := "copy:" + m1.Host + ":" + m1.DataDir + ".bak"
		if d := l.diagnose(); d.Scenario != diagnose.Rewound || d.Next != selection.RestoreCommand(source) {
			t.Errorf("restored with %v: scenario %s, next %q; want a restore from %s", flags, d.Scenario, d.Next, source)
		}
	}
}

// Members that started empty are not healthy, even at a higher revision than a copy of their old
// data dir. A copy from the current history causes no finding.
func TestIntegrationEmptyMembersOvertakeTheirOldCopy(t *testing.T) {
	t.Parallel()
	l := newLab(t).up()
	l.put("m1", 4)
	l.kill("m1", "m2", "m3")
	copyDir(t, l.member("m1").DataDir, l.member("m1").DataDir+".bak")
	l.up().put("m1", 4)
	if d := l.diagnose(); d.Scenario == diagnose.Rewound {
		t.Errorf("a copy of the same history is reported as a second history: %v", d.Findings)
	}
	for _, n := range []string{"m1", "m2", "m3"} {
		l.wipe(n)
	}
	l.up().put("m1", 12)
	if d := l.diagnose(); d.Scenario != diagnose.Rewound {
		t.Errorf("%s: %v", d.Scenario, d.Findings)
	}
	l.kill("m1", "m2", "m3")
	p, err := l.planFrom("copy:" + l.member("m1").Host + ":" + l.member("m1").DataDir + ".bak")
	if lost := p.Loss.Revisions; err != nil || lost.OK && lost.Value < 12 {
		t.Errorf("the copy lacks all 12 writes, but the reported loss is %+v: %v", lost, err)
	}
}

// Members were restored from two snapshots and then ran together. Their raft logs match, but their
// data differs.
func TestIntegrationRestoredFromTwoSnapshots(t *testing.T) {
	t.Parallel()
	l := newLab(t).up()
	first, second := l.saveSnapshot("1.db", 3), l.saveSnapshot("2.db", 0)
	l.kill("m1", "m2", "m3")
	for n, from := range map[string]string{"m1": first, "m2": first, "m3": second} {
		l.restore(n, from, l.restoreFlags(n)...)
	}
	l.up().put("m1", 5)
	for _, n := range []string{"m1", "m2", "m3"} {
		l.mustCtl(n, "defrag") // commits the db
	}
	l.kill("m1", "m2", "m3")
	if p, err := l.planFrom(""); err == nil {
		t.Errorf("got a plan from %s with loss %+v, want a refusal", p.Source.ID, p.Loss)
	}
}

// lossOf returns the loss of a source, or the zero Loss if it is not listed.
func lossOf(d diagnose.Diagnosis, source string) selection.Loss {
	for _, c := range d.Candidates {
		if c.ID == source {
			return c.Loss
		}
	}
	return selection.Loss{}
}

// A snapshot is newer than the survivor, which had been down.
func TestIntegrationSnapshotNewerThanSurvivor(t *testing.T) {
	t.Parallel()
	l := newLab(t).up()
	l.put("m3", 3)
	l.kill("m3")
	l.await("m1")
	l.put("m1", 8)
	l.cfg.Snapshots = append(l.cfg.Snapshots, cluster.SnapshotPlace{Host: l.member("m1").Host, Path: l.saveSnapshot("s.db", 0)})
	l.wipe("m1")
	l.wipe("m2")
	d := l.diagnose()
	restore := func(a diagnose.Advice) bool { return a.Action == diagnose.ActRestore }
	if c, _ := d.Chosen(); c.Kind != selection.FromSnapshot || lossOf(d, "survivor:m3").Revisions.Value < 8 || slices.ContainsFunc(d.Forbidden, restore) || !slices.ContainsFunc(d.Allowed, restore) {
		t.Errorf("%s loses %+v; allowed %v, forbidden %v", c.ID, c.Loss, d.Allowed, d.Forbidden)
	}
}

// The survivor had been down, and has lost its db. Its WAL has more failed transactions than the
// others accepted writes without it, so its estimated revision is higher than theirs.
func TestIntegrationFailedTransactionsDoNotOutrankWrites(t *testing.T) {
	t.Parallel()
	l := newLab(t).up()
	l.update("old", 20)
	l.put("m3", 1)
	l.kill("m3")
	l.await("m1")
	l.put("m1", 3)
	snapshot := l.saveSnapshot("s.db", 0)
	l.kill("m1")
	l.wipe("m2")
	l.must(errors.Join(os.Remove(l.member("m3").DB()), os.RemoveAll(l.member("m1").WAL())))
	if c, _ := l.diagnose().Chosen(); c.ID != "remains:m1" {
		t.Errorf("%s was chosen, want the db of m1", c.ID)
	}

	l.wipe("m1")
	l.cfg.Snapshots = append(l.cfg.Snapshots, cluster.SnapshotPlace{Host: l.member("m3").Host, Path: snapshot})
	if c, _ := l.diagnose().Chosen(); c.Path != snapshot {
		t.Errorf("%s was chosen, want the snapshot", c.ID)
	}
}

// A snapshot of an abandoned history neither prevents replacing a member nor raises the revision
// that verification expects.
func TestIntegrationSnapshotOfAbandonedHistory(t *testing.T) {
	t.Parallel()
	l := newLab(t).up()
	monday, tuesday := l.saveSnapshot("monday.db", 20), l.saveSnapshot("tuesday.db", 0)
	l.cfg.Snapshots = append(l.cfg.Snapshots, cluster.SnapshotPlace{Host: l.member("m1").Host, Path: tuesday})
	l.kill("m1", "m2", "m3")
	for _, n := range []string{"m1", "m2", "m3"} {
		l.restore(n, monday, l.restoreFlags(n)...)
	}
	l.up().put("m1", 2)
	if _, err := l.planFrom("quorum"); err == nil || !strings.Contains(err.Error(), "all members are serving") {
		t.Errorf("with no member to replace, got error: %v", err)
	}
	l.wipe("m3")
	l.await("m1")
	l.wantExplicitSource("quorum")
	if p, _ := l.planFrom("quorum"); p.Expect.MinRevision != p.Source.Revision.Value {
		t.Errorf("the source has revision %d, but verification expects %d", p.Source.Revision.Value, p.Expect.MinRevision)
	}
}
