package selection

import (
	"testing"
	"time"
)

func TestWitnessConfirmsOnlyAnIntactSurvivorWithItsLastRevision(t *testing.T) {
	setup := func(s *scene) {
		s.y.Integrity, s.y.At = Intact, noon
		s.addWitness(10, noon, true)
	}
	checkVariants(t, setup, func(s *scene) bool { return confirmedByWitness(s.v, s.y.Candidate) }, map[bool]variants{
		true: {
			"the same revision":        unchanged,
			"a higher periodic record": func(s *scene) { s.addWitness(11, noon, false) },
		},
		false: {
			"a higher final record":      func(s *scene) { s.addWitness(11, noon, true) },
			"no final record":            func(s *scene) { s.v.Facts.Hosts[0].Witnesses[0].Final = false },
			"a record that is left over": func(s *scene) { s.y.At = noon.Add(maxWitnessAge + time.Second) },
			"damaged files":              func(s *scene) { s.y.Integrity = Partial },
			"a snapshot":                 func(s *scene) { s.y.Kind = FromSnapshot },
		},
	})
}
