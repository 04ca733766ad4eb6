package verify

import (
	"fmt"
	"strings"

	"github.com/salvor-project/salvor/internal/engine/casefile"
)

// nextStart demands that no member's next start undoes what was recovered; nothing,
// where it was not asked.
func (v view) nextStart() []casefile.Check {
	var wrong, why []string
	asked := false
	for _, name := range v.Plan.Expect.Members {
		m, ok := v.Facts.Member(name)
		if !ok || !m.Start.OK && m.Start.Why == "" {
			continue
		}
		asked = true
		switch s := m.Start.Value; {
		case !m.Start.OK:
			why = append(why, name+": "+m.Start.Why)
		case len(s.Forced) > 0:
			wrong = append(wrong, fmt.Sprintf("%s has --force-new-cluster in %s", name, strings.Join(s.Forced, ", ")))
		case len(s.Deletes) > 0:
			wrong = append(wrong, fmt.Sprintf("each start of %s runs `%s`", name, s.Deletes[0]))
		case len(s.Gone) > 0:
			wrong = append(wrong, fmt.Sprintf("nothing starts %s: %s is gone", name, s.Gone[0]))
		case s.Unmounted:
			wrong = append(wrong, fmt.Sprintf("no mount carries the data dir %s of %s", s.DataDir, name))
		case s.WALUnmounted != "":
			wrong = append(wrong, fmt.Sprintf("no mount carries the WAL dir %s of %s", s.WALUnmounted, name))
		case s.Other != "":
			wrong = append(wrong, fmt.Sprintf("%s would start on %s", name, s.Other))
		}
	}
	switch {
	case len(wrong) > 0:
		return []casefile.Check{failed("next-start", "next-start-wrong", strings.Join(wrong, "; "))}
	case len(why) > 0:
		return []casefile.Check{unknown("next-start", strings.Join(why, "; "))}
	case asked:
		return []casefile.Check{passed("next-start", "next-start")}
	}
	return nil
}
