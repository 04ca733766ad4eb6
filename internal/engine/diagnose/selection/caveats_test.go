package selection

import (
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

func TestLossStartsWhenAWitnessSawALostWrite(t *testing.T) {
	setup := func(s *scene) { s.highest, s.x.Loss.Since = cluster.Is[int64](11), noon.Add(time.Minute) }
	checkVariants(t, setup, func(s *scene) bool { return s.lostSince(s.x).Equal(noon) }, map[bool]variants{
		true: {
			"a later revision":        func(s *scene) { s.addWitness(11, noon, false) },
			"the last of two records": func(s *scene) { s.addWitness(11, noon.Add(-time.Hour), false); s.addWitness(11, noon, false) },
			"beside an undated record": func(s *scene) {
				s.highest.Value = 12
				s.addWitness(11, noon, false)
				s.addWitness(12, time.Time{}, false)
			},
		},
		false: {
			"the source's revision":     func(s *scene) { s.addWitness(10, noon, false) },
			"an implausible revision":   func(s *scene) { s.addWitness(12, noon, false) },
			"a source that may have it": func(s *scene) { s.addWitness(11, noon, false); s.x.setMinRevision(10) },
			"a source that is older":    func(s *scene) { s.addWitness(11, noon, false); s.x.Loss.Since = noon.Add(-time.Minute) },
		},
	})
}
