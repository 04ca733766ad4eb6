package selection

import (
	"testing"

	"github.com/salvor-project/salvor/internal/base/choice"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// related returns the evidence that a member's data contains x, and how x relates to another copy.
func related(x *source, toOther choice.Relation) *evidence {
	member, other := &source{}, &source{Candidate: Candidate{Revision: cluster.Is[int64](12)}}
	x.competes = true
	relations := map[[2]*source]choice.Relation{{x, member}: choice.Contained, {x, other}: toOther, {other, x}: choice.Forked}
	return &evidence{sources: &sources{relations: relations}, members: []*source{member}, toContain: []*source{other}, highest: cluster.Is[int64](12), counted: 12}
}

func TestLostObjectsAreCountedOnlyWithinOneHistory(t *testing.T) {
	for relation, want := range map[choice.Relation]bool{choice.Contained: true, choice.Forked: false} {
		snapshot := &source{Candidate: Candidate{Kind: FromSnapshot, Revision: cluster.Is[int64](10)}}
		e := related(snapshot, relation)
		e.v.Members = []view.Member{{Facts: cluster.MemberFacts{Changes: []cluster.Changes{{Since: 10, Changed: 2}}}}}
		if got, _ := e.objectsLost(snapshot, Loss{}); got.OK != want || want && got.Value != 2 {
			t.Errorf("%v: got %+v, want a count of 2: %v", relation, got, want)
		}
	}
}

func TestQuorumThatForcedMembersOutHasAnUnknownLoss(t *testing.T) {
	for kind, want := range map[CandidateKind]bool{FromQuorum: false, FromSnapshot: true} {
		x := &source{Candidate: Candidate{Kind: kind, Revision: cluster.Is[int64](10)}}
		e := related(x, choice.Contained)
		e.forcedOut = []view.Member{{}}
		if got := e.revisionsLost(x); got.OK != want {
			t.Errorf("%s: got %+v, want it to be known: %v", kind, got, want)
		}
	}
}

func TestRevisionsAreNotCountedAcrossClusters(t *testing.T) {
	for uid, want := range map[string]bool{"uid": true, "": true, "earlier": false} {
		x := &source{Candidate: Candidate{Kind: FromSnapshot, Revision: cluster.Is[int64](10)}, data: choice.Copy{Cluster: uid}}
		e := related(x, choice.Contained)
		e.members[0].data.Cluster = "uid"
		if got := e.revisionsLost(x); got.OK != want {
			t.Errorf("UID %q: got %+v, want it to be known: %v", uid, got, want)
		}
	}
}

// The WAL of a member that hangs at its start has a last revision, which only a replay shows.
func TestWALOfARestartedSurvivorIsNotIgnored(t *testing.T) {
	for state, want := range map[cluster.State]bool{cluster.StateServing: true, cluster.StateStuck: false} {
		x := &source{Candidate: Candidate{Kind: FromSnapshot, Revision: cluster.Is[int64](10)}}
		e := related(x, choice.Contained)
		other := e.toContain[0]
		other.setMinRevision(10)
		other.wal.Facts.Process, other.wal.State = cluster.Is(cluster.ProcessFacts{Running: true}), state
		if got := e.revisionsBeyond(x); got.OK != want {
			t.Errorf("%s: got %+v, want it to be known: %v", state, got, want)
		}
	}
}
