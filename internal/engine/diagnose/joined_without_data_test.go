package diagnose_test

import (
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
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
	d, c := chosen(joinedWithoutData(stories.Serving().Dead("m1"), "m2", "m3"))
	if d.Scenario != diagnose.MajorityLost || !strings.Contains(d.Summary.String(), "m2, m3") {
		t.Errorf("got %s (%s), want the loss of m2 and m3", d.Scenario, d.Summary.String())
	}
	if c.ID != "survivor:m1" || c.Loss.Proven {
		t.Errorf("got %s from %s with the loss %+v, want a rebuild from m1 with an unproven loss", d.Scenario, c.ID, c.Loss)
	}
}
