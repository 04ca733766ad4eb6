package metrics

import (
	"math"
	"time"

	"github.com/salvor-project/salvor/internal/backup/drill"
)

// Drill returns the results of the last drill, if any, and how long the next one is overdue.
func Drill(last []drill.Record, late time.Duration) Set {
	var s Set
	s.Add("salvor_drill_overdue_seconds", "How long the next drill is overdue.", math.RoundToEven(max(late, 0).Seconds()))
	for _, r := range last {
		s.Add("salvor_drill_findings", "Failures and regressions of the last drill.", float64(len(r.Findings)))
		s.Add("salvor_drill_rpo_seconds", "Longest period of writes that a recovery would have lost at the last drill.", math.RoundToEven(r.Lost().Seconds()))
		for _, p := range r.Phases {
			s.Add("salvor_drill_phase_seconds", "How long the phases of the last drill took.", p.Seconds, "phase", p.Name)
		}
	}
	return s
}
