package failures

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/plan"
)

// planFrom plans from a source; "" is the one that Salvor would take.
func (l *lab) planFrom(source string) (plan.Plan, error) {
	f := l.facts()
	return plan.Build(f, diagnose.Diagnose(f), plan.Choices{Case: "case", Token: "token", Source: source})
}

// onlyByName wants no plan but from a source that is named, and no promise with that.
func (l *lab) onlyByName(source string) {
	l.t.Helper()
	if p, err := l.planFrom(""); err == nil {
		l.t.Errorf("it chooses %s by itself", p.Source.ID)
	}
	if p, err := l.planFrom(source); err != nil || p.Loss.NoneKnown() {
		l.t.Errorf("from %s: %v, it loses %+v", source, err, p.Loss)
	}
}

// saved takes a snapshot, and writes on.
func (l *lab) saved(name string, more int) string {
	l.mustCtl("m1", "snapshot", "save", l.file(name))
	l.put("m1", more)
	return l.file(name)
}

// TestTwoBeganEmptyAndOvertookTheThird, which has the only real data.
func TestTwoBeganEmptyAndOvertookTheThird(t *testing.T) {
	t.Parallel()
	l := newLab(t).up()
	l.put("m3", 4)
	l.kill("m3")
	for _, n := range []string{"m1", "m2"} {
		l.anew(n)
	}
	l.start("m1", "--initial-cluster-token=new")
	l.start("m2", "--initial-cluster-token=new")
	l.await("m1")
	l.put("m1", 9)
	l.under(diagnose.ClusterIDMismatch).shows(diagnose.DataLeftBehind)
	l.onlyByName("quorum")
	l.kill("m1", "m2")
	l.onlyByName("survivor:m3")
	l.must(os.Remove(l.member("m3").DB()))
	l.onlyByName("disks") // its log alone still has the writes
}

// TestRestoredByHandWithABump: the higher revision is the older data.
func TestRestoredByHandWithABump(t *testing.T) {
	t.Parallel()
	l := newLab(t).up()
	snapshot := l.saved("s.db", 8)
	l.put("m3", 1)
	l.kill("m1", "m2", "m3")
	restore := func(n string) {
		l.restore(n, snapshot, append(l.names(n), "--initial-cluster-token=new", "--bump-revision=1000000000", "--mark-compacted")...)
	}
	restore("m1")
	restore("m2")
	l.onlyByName("disks")

	f := l.facts()
	f.Hosts[0].Built = append(f.Hosts[0].Built, diagnose.Diagnose(f).ClusterID.Value)
	if d := diagnose.Diagnose(f); d.Scenario == diagnose.Rewound {
		t.Errorf("after a rebuild by Salvor a late member is asked about again: %v", d.Findings)
	}

	l.must(os.Rename(l.member("m3").DataDir, l.member("m3").DataDir+".bak"))
	restore("m3")
	if c, _ := l.diagnose().Chosen(); c.Loss.NoneKnown() {
		t.Errorf("beside the old data dir %s loses nothing", c.ID)
	}
}

// A production cluster has a high revision, which a restore keeps.
func TestOldDataDirsAreFoundAfterARestoreAtAHighRevision(t *testing.T) {
	t.Parallel()
	l := newLab(t).up()
	restoreAll := func(snapshot string, flags ...string) {
		l.kill("m1", "m2", "m3")
		for _, m := range l.cfg.Members {
			l.restore(m.Name, snapshot, append(l.names(m.Name), flags...)...)
		}
		l.up()
	}
	restoreAll(l.saved("first.db", 1), "--bump-revision=5000000", "--mark-compacted")
	nightly, m1 := l.saved("nightly.db", 20), l.member("m1")
	l.kill("m1")
	l.must(os.Rename(m1.DataDir, m1.DataDir+".bak"))

	for _, flags := range [][]string{nil, {"--bump-revision=1000000000", "--mark-compacted"}} {
		restoreAll(nightly, flags...)
		source := "copy:" + m1.Host + ":" + m1.DataDir + ".bak"
		if d := l.diagnose(); d.Scenario != diagnose.Rewound || d.Next != diagnose.RestoreCommand(source) {
			t.Errorf("restored with %v: scenario %s, next %q; want a restore from %s", flags, d.Scenario, d.Next, source)
		}
	}
}

// TestAllBeganEmptyAndOvertookTheirCopies is not healthy; a copy of the present life changes nothing.
func TestAllBeganEmptyAndOvertookTheirCopies(t *testing.T) {
	t.Parallel()
	l := newLab(t).up()
	l.put("m1", 4)
	l.kill("m1", "m2", "m3")
	copyOf(t, l.member("m1").DataDir, l.member("m1").DataDir+".bak")
	l.up().put("m1", 4)
	if d := l.diagnose(); d.Scenario == diagnose.Rewound {
		t.Errorf("beside a copy of its own: %v", d.Findings)
	}
	for _, n := range []string{"m1", "m2", "m3"} {
		l.anew(n)
	}
	l.up().put("m1", 12)
	if d := l.diagnose(); d.Scenario != diagnose.Rewound {
		t.Errorf("%s: %v", d.Scenario, d.Findings)
	}
	l.kill("m1", "m2", "m3")
	p, err := l.planFrom("copy:" + l.member("m1").Host + ":" + l.member("m1").DataDir + ".bak")
	if lost := p.Loss.Revisions; err != nil || lost.OK && lost.Value < 12 {
		t.Errorf("the copy lacks all 12 writes, and is said to lose %+v: %v", lost, err)
	}
}

// TestRestoredFromTwoSnapshots, and gone on together: the logs are the same, the data is not.
func TestRestoredFromTwoSnapshots(t *testing.T) {
	t.Parallel()
	l := newLab(t).up()
	first, second := l.saved("1.db", 3), l.saved("2.db", 0)
	l.kill("m1", "m2", "m3")
	for n, from := range map[string]string{"m1": first, "m2": first, "m3": second} {
		l.restore(n, from, l.names(n)...)
	}
	l.up().put("m1", 5)
	for _, n := range []string{"m1", "m2", "m3"} {
		l.mustCtl(n, "defrag") // commits the db
	}
	l.kill("m1", "m2", "m3")
	if p, err := l.planFrom(""); err == nil {
		t.Errorf("they are started from %s, which loses %+v", p.Source.ID, p.Loss)
	}
}

// TestASnapshotGoesFurtherThanTheSurvivor, which had been down. Nothing proves that it is of
// the same life, so it is offered and not taken.
func TestASnapshotGoesFurtherThanTheSurvivor(t *testing.T) {
	t.Parallel()
	l := newLab(t).up()
	l.put("m3", 3)
	l.kill("m3")
	l.await("m1")
	l.put("m1", 8)
	l.cfg.Snapshots = append(l.cfg.Snapshots, cluster.SnapshotPlace{Host: l.member("m1").Host, Path: l.saved("s.db", 0)})
	l.anew("m1")
	l.anew("m2")
	d := l.diagnose()
	restore := func(a diagnose.Advice) bool { return a.Action == diagnose.ActRestore }
	if c, _ := d.Chosen(); c.Loss.Revisions.Value < 8 || slices.ContainsFunc(d.Forbidden, restore) || !slices.ContainsFunc(d.Allowed, restore) {
		t.Errorf("%s loses %+v; allowed %v, forbidden %v", c.ID, c.Loss, d.Allowed, d.Forbidden)
	}
}

// TestASnapshotOfAHistoryThatWasGivenUp keeps no member from being replaced, and is no bar for the verdict.
func TestASnapshotOfAHistoryThatWasGivenUp(t *testing.T) {
	t.Parallel()
	l := newLab(t).up()
	monday, tuesday := l.saved("monday.db", 20), l.saved("tuesday.db", 0)
	l.cfg.Snapshots = append(l.cfg.Snapshots, cluster.SnapshotPlace{Host: l.member("m1").Host, Path: tuesday})
	l.kill("m1", "m2", "m3")
	for _, n := range []string{"m1", "m2", "m3"} {
		l.restore(n, monday, l.names(n)...)
	}
	l.up().put("m1", 2)
	if _, err := l.planFrom("quorum"); err == nil || !strings.Contains(err.Error(), "all members serve") {
		t.Errorf("with nobody to replace: %v", err)
	}
	l.anew("m3")
	l.await("m1")
	l.onlyByName("quorum")
	if p, _ := l.planFrom("quorum"); p.Expect.MinRevision != p.Source.Revision.Value {
		t.Errorf("a cluster at revision %d has to reach %d", p.Source.Revision.Value, p.Expect.MinRevision)
	}
}
