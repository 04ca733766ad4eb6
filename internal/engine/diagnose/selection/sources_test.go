package selection

import (
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

func TestUnidentifiedMemberWithWritesMayBeAnotherHistory(t *testing.T) {
	setup := func(s *scene) { s.y.Integrity, walOf(s.y).Writes = Unusable, 1 }
	checkVariants(t, setup, func(s *scene) bool { return s.isOtherHistory(s.y) }, map[bool]variants{
		true: {
			"unusable":                unchanged,
			"usable, after a restore": func(s *scene) { s.y.Integrity = Intact; s.restoreByHand() },
		},
		false: {
			"usable":                 func(s *scene) { s.y.Integrity = Intact },
			"without writes":         func(s *scene) { walOf(s.y).Writes = 0 },
			"another cluster":        func(s *scene) { s.y.data.Cluster = "another" },
			"a cluster of one":       func(s *scene) { s.y.wal.Separate = true },
			"given up in a recovery": func(s *scene) { s.setBuiltBySalvor() },
		},
	})
}

func TestDBIsUnverifiedIfTheWALBesideItMayHaveMore(t *testing.T) {
	setup := func(s *scene) { s.y.Kind, s.y.DB = FromPages, "m1" }
	checkVariants(t, setup, func(s *scene) bool {
		s.v.Members = []view.Member{s.y.wal}
		return s.describe(s.y.Candidate, nil).data.Unverified
	}, map[bool]variants{
		true: {
			"a mismatched WAL": func(s *scene) { addDamage(s.y, cluster.DamageOtherLog) },
			"an unread WAL":    func(s *scene) { dirOf(s.y).Log.OK = false },
			"a damaged db":     func(s *scene) { s.y.NeedsPageRecovery = true },
		},
		false: {
			"a missing WAL": func(s *scene) { dirOf(s.y).Log.OK = false; addDamage(s.y, cluster.DamageWALMissing) },
			"a snapshot":    func(s *scene) { dirOf(s.y).Log.OK, s.y.Kind = false, FromSnapshot },
		},
	})
}
