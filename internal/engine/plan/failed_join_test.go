package plan_test

import (
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
	"github.com/salvor-project/salvor/internal/engine/plan"
)

func TestFailedJoinIsRemoved(t *testing.T) {
	for _, learner := range []bool{true, false} {
		w, entry := stories.Serving(), cluster.MemberEntry{ID: 0x44, PeerURLs: []string{"https://m4:2380"}, Learner: learner}
		for _, name := range []string{"m1", "m2", "m3"} {
			list := &w.Member(name).Live.Value.Members.Value
			*list = append(*list, entry)
		}
		d := diagnose.Diagnose(w.Facts)
		p, err := plan.Build(w.Facts, d, choices())
		if err != nil || d.Next != "salvor recover" {
			t.Fatalf("learner %v: got next %q and error %v, want salvor recover and a plan", learner, d.Next, err)
		}
		var removed []cluster.ID
		for _, s := range p.Steps {
			switch a := s.Action.(type) {
			case action.RemoveMember:
				if removed = append(removed, a.ID); !a.OnlyUnstarted {
					t.Errorf("learner %v: it would be removed even if it has started", learner)
				}
			case action.StopMember:
				t.Errorf("learner %v: the plan stops %s", learner, a.Member)
			case action.AwaitQuorum:
				if a.Voters != 3 {
					t.Errorf("learner %v: the plan waits for %d voters, want 3", learner, a.Voters)
				}
			}
		}
		if len(removed) != 1 || removed[0] != entry.ID {
			t.Errorf("learner %v: removed %v, want only %s", learner, removed, entry.ID)
		}
	}
}

func TestUnnamedLearnerIsKeptIfTheDBLacksNames(t *testing.T) {
	for _, namesUnknown := range []bool{true, false} {
		w := stories.Serving().Dead("m1", "m2", "m3")
		for _, name := range []string{"m1", "m2", "m3"} {
			db := &w.Member(name).Disk.Value.DB.Value
			db.Members = append(db.Members, cluster.MemberEntry{ID: 0x44, PeerURLs: []string{"https://m4:2380"}, Learner: true})
			db.NamesUnknown = namesUnknown
		}
		p, err := plan.Build(w.Facts, diagnose.Diagnose(w.Facts), choices())
		if err != nil {
			t.Fatal(err)
		}
		if removes := p.HasStep(action.KindRemoveMember); removes == namesUnknown {
			t.Errorf("names unknown: %t, but the learner is removed: %t", namesUnknown, removes)
		}
	}
}
