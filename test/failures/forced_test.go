package failures

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/test/etcds"
)

// One member is started with --force-new-cluster. It lacks the last write that the others
// acknowledged, but soon has a higher revision than they do.
func TestIntegrationForceNewClusterOnOneMember(t *testing.T) {
	t.Parallel()
	l := newLab(t).up()
	l.put("m1", 5)
	alone := ""
	for _, h := range l.facts().Hosts {
		if m := h.Members[0]; m.Live.Value.Leader != m.Live.Value.MemberID {
			alone = m.Name
		}
	}
	others := slices.DeleteFunc([]string{"m1", "m2", "m3"}, func(n string) bool { return n == alone })
	l.kill(alone)
	l.put(others[0], 1)
	l.kill(others...)
	l.start(alone, "--force-new-cluster")
	l.await(alone)
	l.put(alone, 20)
	l.kill(alone)
	if d := l.diagnose(); d.Scenario != diagnose.Rewound || d.Level.Data != diagnose.DUnknown {
		t.Errorf("all stopped: %s %s, %+v", d.Scenario, d.Level, d.Members)
	}
	l.start(alone) // without the flag
	l.await(alone)
	d := l.diagnose()
	if c, _ := d.Chosen(); d.Scenario != diagnose.Degraded || c.Loss.NoneKnown() {
		t.Errorf("while the forced member serves: %s %s, loss %+v, %+v", d.Scenario, d.Level, c.Loss, d.Members)
	}
}

// The other members still list three voters, but are replaced anyway.
func TestIntegrationForcedAndStopped(t *testing.T) {
	t.Parallel()
	l := newLab(t).up()
	l.await("m2")
	l.mustCtl("m1", "snapshot", "save", filepath.Join(l.dir, "s.db")) // commits the db
	l.mustCtl("m3", "get", "k")
	l.mustCtl("m3", "snapshot", "save", filepath.Join(l.dir, "s.db"))
	l.kill("m1", "m2", "m3")
	l.start("m3", "--force-new-cluster")
	l.await("m3")
	l.put("m3", 6)
	l.mustCtl("m3", "snapshot", "save", filepath.Join(l.dir, "s.db")) // commits the db
	l.kill("m3")
	f := l.facts()
	d := diagnose.Diagnose(f)
	if _, err := plan.Build(f, d, plan.Choices{Case: "case", Token: "token"}); err != nil || d.Next != "salvor recover" {
		t.Errorf("%s, next is %q: %v", d.Scenario, d.Next, err)
	}
}

// Another member has writes that the forced member lacks. Choosing a history comes before replacing
// the lost data dir, and the advised source must yield a plan.
func TestIntegrationForcedOnAStaleMember(t *testing.T) {
	t.Parallel()
	l := newLab(t).up()
	l.await("m3")
	l.kill("m3")
	l.await("m1")
	l.put("m1", 8)
	l.kill("m1", "m2")
	l.start("m3", "--force-new-cluster")
	l.await("m3")
	l.put("m3", 12)
	l.kill("m3")
	l.start("m3")
	l.await("m3")
	l.must(os.RemoveAll(l.member("m2").DataDir))
	f := l.facts()
	d := diagnose.Diagnose(f)
	if len(d.Allowed) == 0 || !strings.Contains(d.Allowed[0].Text.String(), "--source quorum") {
		t.Errorf("%s, cause %+v, advice %v", d.Scenario, d.Cause, d.Allowed)
	}
	if _, err := plan.Build(f, d, plan.Choices{Case: "case", Token: "token", Source: "quorum"}); err != nil {
		t.Error(err)
	}
}

// etcd 3.5 cuts the WAL at the stored commit index, although the db has applied one more entry.
func TestIntegrationForcedAfterAPowerCutIsNotDamaged(t *testing.T) {
	t.Parallel()
	l := newLab(t).useVersion(etcds.V3_5_21, "m1", "m2", "m3").up()
	l.put("m3", 5)
	l.kill("m1", "m2", "m3")
	l.wipe("m1")
	l.wipe("m2")
	l.start("m3", "--force-new-cluster")
	l.await("m3")
	l.put("m3", 3)
	l.kill("m3")
	if log, err := os.ReadFile(l.member("m3").Run.Process.Log); err != nil || !strings.Contains(string(log), "discarding uncommitted WAL entries") {
		t.Fatalf("etcd has discarded no entry: %v", err)
	}
	f := l.facts()
	m3, _ := f.Member("m3")
	if c, _ := diagnose.Diagnose(f).Chosen(); len(m3.Disk.Value.Damage) > 0 || c.Member != "m3" || c.Integrity != selection.Intact {
		t.Errorf("chose %+v with damage %v, want the intact data of m3", c, m3.Disk.Value.Damage)
	}
}
