package plan

import (
	"testing"

	"github.com/salvor-project/salvor/internal/cluster"
	"github.com/salvor-project/salvor/internal/diagnose"
)

func TestQuorumNeeds(t *testing.T) {
	type states = []diagnose.State
	const serving = diagnose.StateServing
	for name, tc := range map[string]struct {
		others states
		want   bool
	}{
		"sole member":        {nil, true},
		"two others serve":   {states{serving, serving}, false},
		"one is unreachable": {states{serving, diagnose.StateUnknown}, true},
		"beside a learner":   {states{serving, serving, diagnose.StateLearner}, false},
	} {
		d := diagnose.Diagnosis{Candidates: []diagnose.Candidate{{Kind: diagnose.FromQuorum}}, Members: []diagnose.MemberState{{Name: "m1", State: serving}}}
		for _, state := range tc.others {
			d.Members = append(d.Members, diagnose.MemberState{State: state})
		}
		if got := quorumNeeds(d, cluster.Member{Name: "m1"}); got != tc.want {
			t.Errorf("%s: quorumNeeds = %t, want %t", name, got, tc.want)
		}
	}
}
