package failures

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/internal/etcd/opener"
	"github.com/salvor-project/salvor/test/wait"
)

// revertDisks replaces the members' data dirs with copies that copyDisks made.
func (l *lab) revertDisks(from string, names ...string) {
	l.t.Helper()
	for _, n := range names {
		l.must(os.RemoveAll(l.member(n).DataDir))
		copyDir(l.t, filepath.Join(from, n), l.member(n).DataDir)
	}
}

// copyDisks copies the data dirs of all members, which must be stopped.
func (l *lab) copyDisks(name string) string {
	l.t.Helper()
	to := filepath.Join(l.dir, name)
	for _, m := range l.cfg.Members {
		copyDir(l.t, m.DataDir, filepath.Join(to, m.Name))
	}
	return to
}

// Members are restored from volume snapshots. Each disk is intact, but together they have lost
// acknowledged writes.
func TestIntegrationRevertedDisks(t *testing.T) {
	t.Parallel()
	l := newLab(t).up()
	l.put("m1", 5)
	l.kill("m1", "m2", "m3")
	monday := l.copyDisks("monday")
	l.up()
	l.put("m1", 10)
	l.kill("m1", "m2", "m3")
	tuesday := l.copyDisks("tuesday")
	l.up()
	l.put("m1", 10)
	l.kill("m1", "m2", "m3")
	today := l.copyDisks("today")

	wants := func(what string, scenario diagnose.Scenario, data diagnose.Data, source string, proven bool) {
		t.Helper()
		d := l.diagnose()
		c, _ := d.Chosen()
		if d.Scenario != scenario || d.Level.Data != data || c.ID != source || c.Loss.None() != proven || proven == (c.Loss.Doubt != nil) {
			t.Errorf("%s: %s %s from %s, loss %+v", what, d.Scenario, d.Level, c.ID, c.Loss)
		}
	}
	wants("unchanged", diagnose.Stopped, diagnose.D0, "disks", true)

	l.revertDisks(monday, "m1", "m2")
	wants("two of three", diagnose.DataDamaged, diagnose.D1, "survivor:m3", false)
	l.wantFinding(rules.DiskReverted)

	l.revertDisks(tuesday, "m2")
	wants("each from a different time", diagnose.DataDamaged, diagnose.D1, "survivor:m3", false)

	l.start("m1") // the operator starts the members one at a time
	wants("one of them started", diagnose.DataDamaged, diagnose.D1, "survivor:m3", false)
	l.kill("m1")

	l.revertDisks(today, "m2")
	wants("one of three", diagnose.Stopped, diagnose.D0, "disks", true)

	l.must(os.RemoveAll(l.member("m2").DataDir))
	wants("one of three, and one lost", diagnose.Stopped, diagnose.D0, "disks", false)

	// The reverted members run without m3. There are now two histories, both with acknowledged writes.
	l.revertDisks(monday, "m1", "m2")
	for range 3 { // each start begins a new term
		l.start("m1")
		l.start("m2")
		l.await("m1")
		l.kill("m1", "m2")
	}
	if d := l.withCause(rules.DiskReverted).withVariant("forked").wantFinding(rules.HistoryRewound); d.Scenario != diagnose.Rewound || d.Level.Data != diagnose.DUnknown {
		t.Errorf("two histories: %s %s", d.Scenario, d.Level)
	}

	// With a single start, both histories use the same term, and the later history is longer.
	l.revertDisks(monday, "m1", "m2")
	l.start("m1")
	l.start("m2")
	l.await("m1")
	l.put("m1", 30)
	if d := l.diagnose(); d.Scenario != diagnose.Degraded || d.Members[2].State != cluster.StateHeld {
		t.Errorf("two histories, one serves: %s %s, members %+v", d.Scenario, d.Level, d.Members)
	}
	l.kill("m1", "m2")
	if d := l.diagnose(); d.Scenario != diagnose.Rewound || d.Level.Data != diagnose.DUnknown {
		t.Errorf("two histories, the later is longer: %s %s", d.Scenario, d.Level)
	}
}

// All disks are reverted together and agree with each other. Only a later snapshot shows the loss.
func TestIntegrationAllDisksRevertedTogether(t *testing.T) {
	t.Parallel()
	l := newLab(t).up()
	l.put("m1", 5)
	l.kill("m1", "m2", "m3")
	monday := l.copyDisks("monday")
	l.up()
	l.put("m1", 10)
	snapshot := filepath.Join(l.dir, "s.db")
	if out, err := l.ctl("m1", "snapshot", "save", snapshot); err != nil {
		t.Fatal(out)
	}
	l.kill("m1", "m2", "m3")
	l.cfg.Snapshots = []cluster.SnapshotPlace{{Host: "m1", Path: snapshot}}
	if d := l.diagnose(); d.Scenario != diagnose.Stopped {
		t.Errorf("unchanged: %s %s", d.Scenario, d.Level)
	}
	l.revertDisks(monday, "m1", "m2", "m3")
	d := l.withVariant("disks").wantFinding(rules.HistoryRewound)
	c, _ := d.Chosen()
	if loss := lossOf(d, "disks"); d.Scenario != diagnose.Rewound || c.Path != snapshot || loss.Revisions.Value < 10 {
		t.Errorf("reverted together: %s %s from %s, loss of the disks %+v", d.Scenario, d.Level, c.ID, loss)
	}
	choices := plan.Choices{Case: "c", Token: "t"}
	if _, err := plan.Build(l.facts(), d, choices); !errors.Is(err, plan.ErrRefused) {
		t.Errorf("got error %v, want a refusal until a history is selected", err)
	}
	for _, source := range []string{"disks", "snapshot:m1:" + snapshot} {
		choices.Source = source
		if p, err := plan.Build(l.facts(), d, choices); err != nil || p.Loss.None() {
			t.Errorf("from %s: %v, loss %+v", source, err, p.Loss)
		}
	}
}

// A reverted member exits when the leader refers to entries that it no longer has. It is replaced.
func TestIntegrationRevertedMemberWithLiveQuorum(t *testing.T) {
	t.Parallel()
	l := newLab(t).up()
	l.put("m1", 5)
	l.kill("m3")
	old := filepath.Join(l.dir, "old")
	copyDir(t, l.member("m3").DataDir, filepath.Join(old, "m3"))
	l.start("m3")
	l.await("m3")
	l.put("m3", 10)
	// A leader that is new, or has lost track of the member, resends everything instead, so retry.
	for try := 0; ; try++ {
		l.kill("m3")
		l.revertDisks(old, "m3")
		l.must(os.Truncate(l.member("m3").Run.Process.Log, 0))
		l.start("m3")
		if l.exitsWithin("m3", 5*time.Second) {
			break
		}
		if try == 5 {
			t.Fatal("the reverted member kept running in all six attempts")
		}
	}
	d := l.wantFinding(rules.LogLostEntries)
	if d.Scenario != diagnose.MemberLost || d.Members[2].State != cluster.StateReverted {
		t.Errorf("%s %s, members %+v", d.Scenario, d.Level, d.Members)
	}
	p, err := plan.Build(l.facts(), d, plan.Choices{Case: "c", Token: "t"})
	if _, ok := p.Step("remove-member@m3"); err != nil || !ok {
		t.Errorf("the plan does not replace m3: %v %+v", err, p.Steps)
	}
}

// After all disks were reverted, the members reach the term and index of a snapshot again, with
// other writes. Only the data shows that the snapshot has writes which they lack.
func TestIntegrationRevertedDisksReuseATerm(t *testing.T) {
	t.Parallel()
	l := newLab(t).up()
	l.update("common", 3)
	l.kill("m1", "m2", "m3")
	old, snapshot := l.copyDisks("old"), l.file("nightly.db")
	l.cfg.Snapshots = []cluster.SnapshotPlace{{Host: "m1", Path: snapshot}}
	l.up().renew("lost", 5)
	l.mustCtl("m1", "snapshot", "save", snapshot)
	l.renew("lost later", 5)
	l.kill("m1", "m2", "m3")
	if c, _ := l.diagnose().Chosen(); !c.Loss.Proven {
		t.Errorf("beside a snapshot of the same history, %s has the loss %+v", c.ID, c.Loss)
	}

	l.revertDisks(old, "m1", "m2", "m3")
	l.up().renew("other", 30)
	l.kill("m1", "m2", "m3")
	if c, ok := l.diagnose().Chosen(); !ok || c.Loss.Proven {
		t.Errorf("beside a snapshot of another history, %q is chosen with the loss %+v", c.ID, c.Loss)
	}
	// One more election would have given the fork away by its term, so compare the data too.
	s, err := datadir.InspectSnapshot(t.Context(), snapshot)
	l.must(err)
	if got := opener.CompareHistories(t.Context(), l.member("m1").WAL(), []cluster.SnapshotFacts{s}); got[0].Value != datadir.Forked {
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
