package diagnose_test

import (
	"slices"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
)

// Which listed members count toward the quorum determines whether anything is rebuilt.
func TestVotersDetermineScenario(t *testing.T) {
	without := func(w *stories.World, gone string, ns ...string) *stories.World {
		list := slices.DeleteFunc(slices.Clone(w.Member("m1").Disk.Value.DB.Value.Members), func(e cluster.MemberEntry) bool { return e.Name == gone })
		for _, n := range ns {
			w.Member(n).Disk.Value.DB.Value.Members = list
		}
		return w
	}
	rebootstrapped := func(w *stories.World) *stories.World {
		stories.OwnCluster(w, "m3")
		w.Member("m3").Live.Value.Revision, w.Member("m3").Disk.Value.DB.Value.Revision, w.Member("m3").Disk.Value.Log.Value.RevisionsBeyondDB = 5, 5, 0
		return w
	}
	for name, x := range map[string]struct {
		world    *stories.World
		scenario diagnose.Scenario
		m3       cluster.State
	}{
		"an unstarted voter, all others observed":        {stories.Serving().Gone("m3").NoQuorum("m1", "m2").AddUnstartedVoter(), diagnose.MajorityLost, cluster.StateLost},
		"an unstarted voter, one unreachable":            {stories.Serving().Unreached("m3").NoQuorum("m1", "m2").AddUnstartedVoter(), diagnose.Unreachable, cluster.StateUnknown},
		"an unstarted voter, all disks intact":           {stories.Serving().Dead("m1", "m2", "m3").AddUnstartedVoter(), diagnose.Stopped, cluster.StateStopped},
		"the newest list lacks one, and a quorum serves": {removedLive(), diagnose.MemberLost, cluster.StateRemoved},
		"the newest list lacks one, and nobody serves":   {without(stories.Serving().Dead("m1", "m2", "m3"), "m3", "m1", "m2"), diagnose.Stopped, cluster.StateStopped},
		"one re-bootstrapped, the others stopped":        {rebootstrapped(stories.Serving().Dead("m1", "m2")), diagnose.Stopped, cluster.StateOtherCluster},
		"one re-bootstrapped, with an unstarted learner": {addLearner(rebootstrapped(stories.Serving().Dead("m1", "m2")), "m3", "m1"), diagnose.Stopped, cluster.StateOtherCluster},
		"one re-bootstrapped, the others serving":        {rebootstrapped(stories.Serving()), diagnose.OtherCluster, cluster.StateOtherCluster},
	} {
		d := diagnose.Diagnose(x.world.Facts)
		state := d.Members[len(d.Members)-1].State
		if d.Scenario != x.scenario || state != x.m3 {
			t.Errorf("%s: %s, m3 is %s; want %s and %s (%v)", name, d.Scenario, state, x.scenario, x.m3, codesOf(d))
		}
	}
}

// addLearner makes a running member list another one as a learner that has not started.
func addLearner(w *stories.World, to, learner string) *stories.World {
	m, _ := w.Facts.Config.Member(learner)
	list := &w.Member(to).Live.Value.Members.Value
	*list = append(slices.Clone(*list), cluster.MemberEntry{ID: 0x99, PeerURLs: m.PeerURLs, Learner: true})
	return w
}

func TestRebootstrappedMemberStaysAloneAfterAddingALearner(t *testing.T) {
	w := stories.Serving()
	stories.OwnCluster(w, "m3")
	m3 := w.Member("m3")
	m3.Live.Value.Revision, m3.Disk.Value.DB.Value.Revision, m3.Disk.Value.Log.Value.Writes = 8, 8, 7
	d, c := chosen(addLearner(w, "m3", "m1"))
	if c.Loss.SeparateWrites != 7 {
		t.Errorf("%s loses %+v, want 7 separate writes", c.ID, c.Loss)
	}
	if !rules.Has(d.Findings, rules.SingleMemberBoot) {
		t.Errorf("got %v, want the bootstrap to be reported", codesOf(d))
	}
}

func TestForcedMemberStaysAloneAfterAddingALearner(t *testing.T) {
	w := stories.Serving().Dead("m2").Gone("m3")
	m1 := w.Member("m1")
	m1.Process.Value.Command = []string{"etcd", "--force-new-cluster"}
	m1.Live.Value.Members.Value = m1.Live.Value.Members.Value[:1]
	want := diagnose.Diagnose(w.Facts).Level.Data
	if got := diagnose.Diagnose(addLearner(w, "m1", "m3").Facts).Level.Data; got != want || got == diagnose.D0 {
		t.Errorf("got the data level %v, want %v: m2 may have writes that m1 lacks", got, want)
	}
}

func removedLive() *stories.World { return stories.Named("removed").World }

func TestLossOfALearnerCostsNoVote(t *testing.T) {
	stopped := func() *stories.World {
		names := []string{"m1", "m2", "m3", "m4"}
		w := stories.ServingMembers(names...).Dead(names...)
		for _, n := range names {
			w.Member(n).Disk.Value.DB.Value.Members[3].Learner = true
		}
		return w
	}
	twoLearners := stopped()
	for _, n := range []string{"m1", "m2"} {
		twoLearners.Member(n).Disk.Value.DB.Value.Members[2].Learner = true
	}
	for name, x := range map[string]struct {
		w    *stories.World
		want diagnose.Scenario
		gone bool
	}{
		"one voter is lost too":     {stopped().Gone("m3", "m4"), diagnose.Stopped, false},
		"two voters are lost too":   {stopped().Gone("m2", "m3", "m4"), diagnose.MajorityLost, true},
		"a voter is only damaged":   {twoLearners.Gone("m3", "m4").Damaged("m2", cluster.DamageDB), diagnose.DataDamaged, true},
		"it may have been promoted": {stopped().Gone("m2", "m3").Unreached("m4"), diagnose.Unreachable, true},
	} {
		d := diagnose.Diagnose(x.w.Facts)
		if gone := rules.Has(d.Findings, rules.QuorumGone); d.Scenario != x.want || gone != x.gone {
			t.Errorf("%s: got %s (quorum gone: %t), want %s (%t)", name, d.Scenario, gone, x.want, x.gone)
		}
	}
}

func TestUnnamedVotersInTheDB(t *testing.T) {
	for name, x := range map[string]struct {
		listed, configured int
		namesUnknown       bool
		want               diagnose.Scenario
	}{
		"the db records starts":        {3, 1, false, diagnose.MajorityLost},
		"the others may have a quorum": {3, 1, true, diagnose.Unreachable},
		"the other has no quorum":      {2, 1, true, diagnose.MajorityLost},
		"the other has data":           {2, 2, true, diagnose.Stopped},
	} {
		w := stories.Serving().Dead("m1", "m2", "m3")
		f, db := &w.Facts, &w.Member("m1").Disk.Value.DB.Value
		db.NamesUnknown, db.Members[1].Name, db.Members[2].Name = x.namesUnknown, "", ""
		db.Members = db.Members[:x.listed]
		other := &w.Member("m2").Disk.Value.DB.Value
		other.Members, other.NamesUnknown = db.Members, db.NamesUnknown
		f.Config.Members, f.Config.Hosts, f.Hosts = f.Config.Members[:x.configured], f.Config.Hosts[:x.configured], f.Hosts[:x.configured]
		d := diagnose.Diagnose(*f)
		if unstarted := rules.Has(d.Findings, rules.VoterUnstarted); d.Scenario != x.want || unstarted != (x.want == diagnose.MajorityLost) {
			t.Errorf("%s: got %s (never started: %t), want %s", name, d.Scenario, unstarted, x.want)
		}
	}
}
