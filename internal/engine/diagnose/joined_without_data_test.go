package diagnose_test

import (
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
)

// joinedWithoutData stops members, and leaves them the cluster's ID, an empty WAL and an unused db.
func joinedWithoutData(w *stories.World, names ...string) *stories.World {
	w.Dead(names...)
	for _, n := range names {
		m := w.Member(n)
		m.Disk.Value.Log, m.Disk.Value.DB = cluster.Is(cluster.Log{Intact: true}), cluster.Is(cluster.DB{Revision: 1})
		m.Hazards = cluster.Is(cluster.Hazards{})
	}
	return w
}

func TestMemberThatJoinedWithoutDataIsNoSurvivor(t *testing.T) {
	for name, w := range map[string]*stories.World{
		"one beside an empty cluster": joinedWithoutData(replacement(1).Gone("m2"), "m3"),
		"two beside an empty cluster": joinedWithoutData(replacement(1), "m2", "m3"),
		"one beside lost members":     joinedWithoutData(stories.HealthyControlPlane().Gone("m1", "m2"), "m3"),
	} {
		d, c := chosen(w)
		if d.Scenario != diagnose.AllLost || c.Revision.Value <= 1 {
			t.Errorf("%s: got %s from %q, want %s from a backup", name, d.Scenario, c.ID, diagnose.AllLost)
		}
		for _, c := range d.Candidates {
			if c.Member != "" {
				t.Errorf("%s: %s is offered as a source", name, c.ID)
			}
		}
	}
}

func TestMemberThatJoinedWithoutDataDoesNotBoundTheLoss(t *testing.T) {
	w := joinedWithoutData(stories.HealthyControlPlane().Gone("m1", "m2"), "m3")
	for i := range w.Facts.Hosts {
		w.Facts.Hosts[i].Witnesses = nil
	}
	if d, c := chosen(w); c.ID == "" || c.Loss.Revisions.OK || d.ClusterID.OK {
		t.Errorf("got %q with the loss %+v and the cluster ID %+v, want both unknown", c.ID, c.Loss.Revisions, d.ClusterID)
	}
}

// The wiped members may have acknowledged writes that the survivor lacks.
func TestMembersThatJoinedWithoutDataMakeNoQuorum(t *testing.T) {
	w := joinedWithoutData(stories.Serving().Dead("m1"), "m2", "m3")
	w.Member("m1").Disk.Value.DB.Value.Members[1].Name = "" // as some etcd 3.5 releases store a member that was added later
	d, c := chosen(w)
	if d.Scenario != diagnose.MajorityLost || !strings.Contains(d.Summary.String(), "m2, m3") {
		t.Errorf("got %s (%s), want the loss of m2 and m3", d.Scenario, d.Summary.String())
	}
	if c.ID != "survivor:m1" || c.Loss.Proven {
		t.Errorf("got %s from %s with the loss %+v, want a rebuild from m1 with an unproven loss", d.Scenario, c.ID, c.Loss)
	}
	if !rules.Has(d.Findings, rules.DataDirLost) {
		t.Errorf("%s is not reported", rules.DataDirLost)
	}
	for _, f := range d.Findings {
		if f.Code == rules.MemberStopped && f.Subject != "m1" {
			t.Errorf("the operator is told to start %s, which has no data", f.Subject)
		}
	}
}

func TestStateOfSecondMemberWithBlankDB(t *testing.T) {
	for name, x := range map[string]struct {
		change func(m1, m2 *cluster.MemberFacts)
		want   cluster.State
	}{
		"it was wiped":           {func(_, _ *cluster.MemberFacts) {}, cluster.StateLost},
		"it was just added":      {func(m1, _ *cluster.MemberFacts) { m1.Disk.Value.DB.Value.Members[1].Name = "" }, cluster.StateStopped},
		"its WAL has entries":    {func(m1, m2 *cluster.MemberFacts) { m2.Disk.Value.Log = m1.Disk.Value.Log }, cluster.StateStopped},
		"it received a snapshot": {func(_, m2 *cluster.MemberFacts) { m2.Disk.Value.Received = "1.snap.db" }, cluster.StateStopped},
		"its mounts are unknown": {func(_, m2 *cluster.MemberFacts) { m2.Mount = cluster.Unknown[cluster.FileSystem]("timed out") }, cluster.StateUnknown},
		"only its WAL's volume is mounted": {func(m1, m2 *cluster.MemberFacts) {
			m2.Mount, m2.Disk.Value.Log = cluster.Is(cluster.FileSystem{Expected: "/d"}), m1.Disk.Value.Log
			m2.Disk.Value.DB, m2.Disk.Value.Damage = cluster.Unknown[cluster.DB]("blank"), []cluster.Damage{{Kind: cluster.DamageDBMissing}}
		}, cluster.StateUnknown},
		"its WAL is damaged": {func(_, m2 *cluster.MemberFacts) {
			m2.Disk.Value.Log.Value.Intact, m2.Disk.Value.Damage = false, []cluster.Damage{{Kind: cluster.DamageWAL}}
		}, cluster.StateDamaged},
	} {
		w := joinedWithoutData(stories.Serving().Dead("m1"), "m2")
		f, db := &w.Facts, &w.Member("m1").Disk.Value.DB.Value
		f.Config.Members, f.Config.Hosts, f.Hosts, db.Members = f.Config.Members[:2], f.Config.Hosts[:2], f.Hosts[:2], db.Members[:2]
		x.change(w.Member("m1"), w.Member("m2"))
		d := diagnose.Diagnose(w.Facts)
		if got := d.Members[1].State; got != x.want || (d.Scenario == diagnose.Stopped) != (x.want == cluster.StateStopped) {
			t.Errorf("%s: m2 is %s in the scenario %s, want it to be %s", name, got, d.Scenario, x.want)
		}
	}
}

func TestMemberWithoutDataMayCatchUpWithAQuorum(t *testing.T) {
	if d := diagnose.Diagnose(joinedWithoutData(stories.Serving(), "m3").Facts); d.Scenario != diagnose.Stopped {
		t.Errorf("got %s, want %s", d.Scenario, diagnose.Stopped)
	}
}

// A restored member's WAL starts at entry 1, but the restored data was only in its db.
func TestRestoredWALIsNotReplayedOnABlankDB(t *testing.T) {
	w := joinedWithoutData(stories.Serving().Dead("m1").Damaged("m1", cluster.DamageDB).Gone("m3"), "m2")
	w.Member("m1").Disk.Value.Log.Value.Restored = 3
	if _, c := chosen(w); c.ID == "survivor:m1" {
		t.Errorf("the WAL of m1 is replayed on the db of %s", c.DB)
	}
}

// A running member serves from its open files after they are deleted.
func TestForcedMemberHasARivalThatRunsOnDeletedFiles(t *testing.T) {
	w := stories.Serving().Gone("m3").NoQuorum("m2")
	w.Member("m2").Disk = cluster.Is(cluster.DataDir{Path: "/d/m2", State: cluster.DirAbsent})
	m1 := w.Member("m1")
	m1.Process.Value.Command = []string{"etcd", "--force-new-cluster"}
	m1.Live.Value.Members.Value = m1.Live.Value.Members.Value[:1]
	if d := diagnose.Diagnose(w.Facts); d.Level.Data == diagnose.D0 {
		t.Errorf("got the data level %v, although m2 may have writes that m1 lacks", d.Level.Data)
	}
}

func TestForcedMemberHasNoRivalThatJoinedWithoutData(t *testing.T) {
	w := joinedWithoutData(stories.Serving().Gone("m3"), "m2")
	m1 := w.Member("m1")
	m1.Process.Value.Command = []string{"etcd", "--force-new-cluster"}
	m1.Live.Value.Members.Value = m1.Live.Value.Members.Value[:1]
	if d := diagnose.Diagnose(w.Facts); d.Level.Data != diagnose.D0 {
		t.Errorf("got the data level %v, want %v", d.Level.Data, diagnose.D0)
	}
	for name, mount := range map[string]cluster.Known[cluster.FileSystem]{
		"is unmounted":     cluster.Is(cluster.FileSystem{Expected: "/d"}),
		"may be unmounted": cluster.Unknown[cluster.FileSystem]("timed out"),
	} {
		w.Member("m2").Mount = mount
		if d := diagnose.Diagnose(w.Facts); d.Level.Data != diagnose.DUnknown {
			t.Errorf("m2's volume %s: got the data level %v, want it to be unknown", name, d.Level.Data)
		}
	}
}
