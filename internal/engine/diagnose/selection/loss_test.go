package selection

import (
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

func TestLossIsBoundedOnlyWithinOneHistoryWithAKnownEnd(t *testing.T) {
	setup := func(s *scene) {
		s.highest, s.counted, s.knowsEnd, s.x.Loss.Since = cluster.Is[int64](11), 11, true, noon
	}
	checkVariants(t, setup, func(s *scene) bool { return s.loss(s.x).Bounded }, map[bool]variants{
		true: {
			"a counted loss": unchanged,
		},
		false: {
			"an unknown end":      func(s *scene) { s.knowsEnd = false },
			"no counted loss":     func(s *scene) { s.counted = 10 },
			"an unknown loss":     func(s *scene) { s.highest.OK = false },
			"a fork":              func(s *scene) { s.conflicting = true },
			"an unfetched backup": func(s *scene) { s.x.Kind = FromVault },
		},
	})
}

func TestEndIsKnownFromAFinalWitnessAtTheCountedRevision(t *testing.T) {
	setup := func(s *scene) { s.all = []*source{s.y} }
	checkVariants(t, setup, func(s *scene) bool { return newEvidence(s.sources, decision{}).knowsEnd }, map[bool]variants{
		true: {
			"a final record": func(s *scene) { s.addWitness(10, noon, true) },
		},
		false: {
			"a periodic record": func(s *scene) { s.addWitness(10, noon, false) },
			"an earlier record": func(s *scene) { s.addWitness(9, noon, true) },
		},
	})
}
