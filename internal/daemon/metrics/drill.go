package metrics

import (
	"fmt"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/backup/drill"
)

// Drill renders the results of the last drill, if any, and how long the next one is overdue.
func Drill(last []drill.Record, late time.Duration) string {
	var b strings.Builder
	head(&b, "salvor_drill_overdue_seconds", "How long the next drill is overdue.")
	fmt.Fprintf(&b, "salvor_drill_overdue_seconds %.0f\n", max(late, 0).Seconds())
	head(&b, "salvor_drill_findings", "Failures and regressions of the last drill.")
	for _, r := range last {
		fmt.Fprintf(&b, "salvor_drill_findings %d\n", len(r.Findings))
	}
	head(&b, "salvor_drill_rpo_seconds", "Longest period of writes that a recovery would have lost at the last drill.")
	for _, r := range last {
		fmt.Fprintf(&b, "salvor_drill_rpo_seconds %.0f\n", r.Lost().Seconds())
	}
	head(&b, "salvor_drill_phase_seconds", "How long the phases of the last drill took.")
	for _, r := range last {
		for _, p := range r.Phases {
			fmt.Fprintf(&b, "salvor_drill_phase_seconds{phase=%q} %g\n", p.Name, p.Seconds)
		}
	}
	return b.String()
}
