package metrics

import (
	"fmt"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/backup/drill"
)

// Drill has the last one, if there is any, and for how long the next is due.
func Drill(last []drill.Record, late time.Duration) string {
	var b strings.Builder
	head(&b, "salvor_drill_overdue_seconds", "For how long a drill has been due.")
	fmt.Fprintf(&b, "salvor_drill_overdue_seconds %.0f\n", max(late, 0).Seconds())
	head(&b, "salvor_drill_findings", "Failures and regressions of the last drill.")
	for _, r := range last {
		fmt.Fprintf(&b, "salvor_drill_findings %d\n", len(r.Findings))
	}
	head(&b, "salvor_drill_rpo_seconds", "What a recovery would have lost at the last drill, at most.")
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
