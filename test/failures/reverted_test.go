package failures

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/test/wait"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// putBack gives members the disks that were copied to a folder before.
func (l *lab) putBack(from string, names ...string) {
	l.t.Helper()
	for _, n := range names {
		l.must(os.RemoveAll(l.member(n).DataDir))
		copyOf(l.t, filepath.Join(from, n), l.member(n).DataDir)
	}
}

// copies keeps the disks of all members, which are stopped.
func (l *lab) copies(name string) string {
	l.t.Helper()
	to := filepath.Join(l.dir, name)
	for _, m := range l.cfg.Members {
		copyOf(l.t, m.DataDir, filepath.Join(to, m.Name))
	}
	return to
}

// TestIntegrationDisksPutBackInTime: members whose disks come from snapshots of volumes are
// sound one by one, and together they have forgotten writes.
func TestIntegrationDisksPutBackInTime(t *testing.T) {
	t.Parallel()
	l := newLab(t).up()
	l.put("m1", 5)
	l.kill("m1", "m2", "m3")
	monday := l.copies("monday")
	l.up()
	l.put("m1", 10)
	l.kill("m1", "m2", "m3")
	tuesday := l.copies("tuesday")
	l.up()
	l.put("m1", 10)
	l.kill("m1", "m2", "m3")
	today := l.copies("today")

	wants := func(what string, scenario diagnose.Scenario, data diagnose.Data, source string, proven bool) {
		t.Helper()
		d := l.diagnose()
		c, _ := d.Chosen()
		if d.Scenario != scenario || d.Level.Data != data || c.ID != source || c.Loss.None() != proven || proven == (c.Loss.Doubt != nil) {
			t.Errorf("%s: %s %s from %s, loss %+v", what, d.Scenario, d.Level, c.ID, c.Loss)
		}
	}
	wants("as they were", diagnose.Stopped, diagnose.D0, "disks", true)

	l.putBack(monday, "m1", "m2")
	wants("two of three", diagnose.DataDamaged, diagnose.D1, "survivor:m3", false)
	l.shows(diagnose.DiskReverted)

	l.putBack(tuesday, "m2")
	wants("each of another moment", diagnose.DataDamaged, diagnose.D1, "survivor:m3", false)

	l.start("m1") // somebody has begun to start them, one by one
	wants("one of them started", diagnose.DataDamaged, diagnose.D1, "survivor:m3", false)
	l.kill("m1")

	l.putBack(today, "m2")
	wants("one of three", diagnose.Stopped, diagnose.D0, "disks", true)

	l.must(os.RemoveAll(l.member("m2").DataDir))
	wants("one of three, and one lost", diagnose.Stopped, diagnose.D0, "disks", false)

	// What was put back went on by itself: two lives, and both have acknowledged writes.
	l.putBack(monday, "m1", "m2")
	for range 3 { // each start is a term of its own
		l.start("m1")
		l.start("m2")
		l.await("m1")
		l.kill("m1", "m2")
	}
	if d := l.under(diagnose.DiskReverted).as("forked").shows(diagnose.HistoryRewound); d.Scenario != diagnose.Rewound || d.Level.Data != diagnose.DUnknown {
		t.Errorf("two lives: %s %s", d.Scenario, d.Level)
	}

	// The same, once: the term that follows is used twice, and the later life is longer.
	l.putBack(monday, "m1", "m2")
	l.start("m1")
	l.start("m2")
	l.await("m1")
	l.put("m1", 30)
	if d := l.diagnose(); d.Scenario != diagnose.Degraded || d.Members[2].State != diagnose.StateHeld {
		t.Errorf("two lives, one serves: %s %s, members %+v", d.Scenario, d.Level, d.Members)
	}
	l.kill("m1", "m2")
	if d := l.diagnose(); d.Scenario != diagnose.Rewound || d.Level.Data != diagnose.DUnknown {
		t.Errorf("two lives, the later is longer: %s %s", d.Scenario, d.Level)
	}
}

// TestAllDisksPutBackTogether: the disks agree with one another; a snapshot that was
// saved later knows better.
func TestAllDisksPutBackTogether(t *testing.T) {
	t.Parallel()
	l := newLab(t).up()
	l.put("m1", 5)
	l.kill("m1", "m2", "m3")
	monday := l.copies("monday")
	l.up()
	l.put("m1", 10)
	snapshot := filepath.Join(l.dir, "s.db")
	if out, err := l.ctl("m1", "snapshot", "save", snapshot); err != nil {
		t.Fatal(out)
	}
	l.kill("m1", "m2", "m3")
	l.cfg.Snapshots = []cluster.SnapshotPlace{{Host: "m1", Path: snapshot}}
	if d := l.diagnose(); d.Scenario != diagnose.Stopped {
		t.Errorf("as they were: %s %s", d.Scenario, d.Level)
	}
	l.putBack(monday, "m1", "m2", "m3")
	d := l.as("disks").shows(diagnose.HistoryRewound)
	c, _ := d.Chosen()
	if d.Scenario != diagnose.Rewound || c.Loss.None() || !c.Loss.Revisions.OK || c.Loss.Revisions.Value < 10 {
		t.Errorf("put back together: %s %s, loss of %s %+v", d.Scenario, d.Level, c.ID, c.Loss)
	}
	choices := plan.Choices{Case: "c", Token: "t"}
	if _, err := plan.Build(l.facts(), d, choices); !errors.Is(err, plan.ErrRefused) {
		t.Errorf("nobody has said which history counts: %v", err)
	}
	for _, source := range []string{"disks", "snapshot:m1:" + snapshot} {
		choices.Source = source
		if p, err := plan.Build(l.facts(), d, choices); err != nil || p.Loss.None() {
			t.Errorf("from %s: %v, loss %+v", source, err, p.Loss)
		}
	}
}

// TestPutBackBesideAQuorum: the others ask a member for what it once had, and it ends.
// It is replaced.
func TestPutBackBesideAQuorum(t *testing.T) {
	t.Parallel()
	l := newLab(t).up()
	l.put("m1", 5)
	l.kill("m3")
	old := filepath.Join(l.dir, "old")
	copyOf(t, l.member("m3").DataDir, filepath.Join(old, "m3"))
	l.start("m3")
	l.await("m3")
	l.put("m3", 10)
	// A leader that was elected in between, or has lost sight of it, sends it all.
	for try := 0; ; try++ {
		l.kill("m3")
		l.putBack(old, "m3")
		l.must(os.Truncate(l.member("m3").Run.Process.Log, 0))
		l.start("m3")
		if l.ends("m3", 5*time.Second) {
			break
		}
		if try == 5 {
			t.Fatal("a member that was put back lives, six times")
		}
	}
	d := l.shows(diagnose.LogLostEntries)
	if d.Scenario != diagnose.MemberLost || d.Members[2].State != diagnose.StateReverted {
		t.Errorf("%s %s, members %+v", d.Scenario, d.Level, d.Members)
	}
	p, err := plan.Build(l.facts(), d, plan.Choices{Case: "c", Token: "t"})
	if _, ok := p.Step("remove-member@m3"); err != nil || !ok {
		t.Errorf("it is not replaced: %v %+v", err, p.Steps)
	}
}

// After all disks were reverted, the members reach the term and index of a snapshot again, with
// other writes. Only the data shows that the snapshot has writes which they lack.
func TestIntegrationRevertedDisksReuseATerm(t *testing.T) {
	t.Parallel()
	l := newLab(t).up()
	l.update("common", 3)
	l.kill("m1", "m2", "m3")
	old, snapshot := l.copies("old"), l.file("nightly.db")
	l.cfg.Snapshots = []cluster.SnapshotPlace{{Host: "m1", Path: snapshot}}
	l.up().renew("lost", 5)
	l.mustCtl("m1", "snapshot", "save", snapshot)
	l.renew("lost later", 5)
	l.kill("m1", "m2", "m3")
	if c, _ := l.diagnose().Chosen(); !c.Loss.Proven {
		t.Errorf("beside a snapshot of the same history, %s has the loss %+v", c.ID, c.Loss)
	}

	l.putBack(old, "m1", "m2", "m3")
	l.up().renew("other", 30)
	l.kill("m1", "m2", "m3")
	if c, ok := l.diagnose().Chosen(); !ok || c.Loss.Proven {
		t.Errorf("beside a snapshot of another history, %q is chosen with the loss %+v", c.ID, c.Loss)
	}
	// One more election would have given the fork away by its term, so compare the data too.
	s, err := datadir.InspectSnapshot(t.Context(), snapshot)
	l.must(err)
	if got := datadir.CompareHistories(t.Context(), l.member("m1").WAL(), []cluster.SnapshotFacts{s}); got[0] != datadir.Forked {
		t.Errorf("the relation of the snapshot to the WAL is %v, want %v", got[0], datadir.Forked)
	}
}

// renew updates one key again and again, as Kubernetes does with a Lease.
func (l *lab) renew(value string, count int) {
	l.t.Helper()
	c := l.client()
	defer c.Close()
	const key = "object-0"
	ctx := wait.Context(l.t)
	for i := range count {
		now, err := c.Get(ctx, key)
		l.must(err)
		unchanged := clientv3.Compare(clientv3.ModRevision(key), "=", now.Kvs[0].ModRevision)
		_, err = c.Txn(ctx).If(unchanged).Then(clientv3.OpPut(key, fmt.Sprint(value, i))).Commit()
		l.must(err)
	}
}
