package selection

import (
	"testing"
	"time"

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

func TestZeroLossIsUnknownIfAForkMayBeHidden(t *testing.T) {
	setup := func(s *scene) { s.highest, s.counted = cluster.Is[int64](10), 10 }
	checkVariants(t, setup, func(s *scene) bool { return s.revisionsLost(s.x).OK }, map[bool]variants{
		true: {
			"no conflict":                   unchanged,
			"a member in a conflict":        func(s *scene) { s.conflicting, s.x.Kind = true, FromSurvivor },
			"a counted loss in a conflict":  func(s *scene) { s.conflicting, s.counted = true, 11 },
			"a file beside forked members":  func(s *scene) { s.membersForked = true },
			"an unusable but measured file": func(s *scene) { s.x.Integrity = Unusable },
		},
		false: {
			"a file in a conflict":        func(s *scene) { s.conflicting = true },
			"a rewound member":            func(s *scene) { s.conflicts.Rewound, s.x.Kind = true, FromSurvivor },
			"a forked member":             func(s *scene) { s.membersForked, s.x.Kind = true, FromSurvivor },
			"data that was left behind":   func(s *scene) { s.conflicts.LeftBehind = true },
			"an unusable member":          func(s *scene) { s.x.Integrity, s.x.Kind = Unusable, FromSurvivor },
			"a file ahead of the members": func(s *scene) { s.members, s.relations[[2]*source{s.x, s.y}] = []*source{s.y}, choice.Lacking },
		},
	})
}

func TestLossIsForkedOnlyIfAnotherHistoryMayHaveEarlierWrites(t *testing.T) {
	setup := func(s *scene) { s.x.Loss.Since = noon }
	checkVariants(t, setup, func(s *scene) bool { return s.count(s.x).Forked }, map[bool]variants{
		true: {
			"a conflict":              func(s *scene) { s.conflicting = true },
			"a copy beside a restore": func(s *scene) { s.x.Kind = FromCopy; s.restoreByHand() },
		},
		false: {
			"a copy":                      func(s *scene) { s.x.Kind = FromCopy },
			"a snapshot beside a restore": func(s *scene) { s.restoreByHand() },
			"a conflict without a time":   func(s *scene) { s.conflicting, s.x.Loss.Since = true, time.Time{} },
			"a replacement cluster":       func(s *scene) { s.conflicting, s.replaced = true, []view.Member{{}} },
		},
	})
}

func TestDamagedWALShowsWritesThatNoReplayReaches(t *testing.T) {
	setup := func(s *scene) {
		walOf(s.y).Intact, walOf(s.y).RevisionsBeyondDB = false, 16 // 15 entries follow the db
	}
	checkVariants(t, setup, func(s *scene) bool { return hasWritesAfterDamage(s.y.wal) }, map[bool]variants{
		true: {
			"more writes than entries": unchanged,
			"an entry without a write": func(s *scene) { walOf(s.y).RevisionsBeyondDB, walOf(s.y).EntriesWithoutWrites = 15, 1 },
		},
		false: {
			"as many writes as entries": func(s *scene) { walOf(s.y).RevisionsBeyondDB = 15 },
			"an intact WAL":             func(s *scene) { walOf(s.y).Intact = true },
			"no db":                     func(s *scene) { dirOf(s.y).DB.OK = false },
		},
	})
}
