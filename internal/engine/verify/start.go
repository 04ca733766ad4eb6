package verify

import (
	"strings"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/verdict"
	"github.com/salvor-project/salvor/internal/engine/casefile"
)

// nextStart checks that no member's next start would undo the recovery. It returns nothing if the
// plan expects no members.
func (v verifier) nextStart() []casefile.Check {
	var wrong, unknowns []i18n.Text
	var evidence verdict.Evidence
	for _, name := range v.Plan.Expect.Members {
		m, _ := v.Facts.Member(name) // a member without facts has an unknown start
		seen := verdict.Lookup(name, &m, "nextStart")
		evidence = append(evidence, seen...)
		switch s, known := m.Start.Get(); {
		case !known:
			unknowns = append(unknowns, seen.Missing())
		case len(s.Forced) > 0 && v.Plan.Config.Embedded():
			wrong = append(wrong, i18n.Textf("%s has cluster-reset in %s", name, strings.Join(s.Forced, ", ")))
		case len(s.Forced) > 0:
			wrong = append(wrong, i18n.Textf("%s has --force-new-cluster in %s", name, strings.Join(s.Forced, ", ")))
		case len(s.Deletes) > 0:
			wrong = append(wrong, i18n.Textf("every start of %s runs `%s`", name, s.Deletes[0]))
		case len(s.MissingFiles) > 0:
			wrong = append(wrong, i18n.Textf("%s cannot start because %s is missing", name, s.MissingFiles[0]))
		case s.Unmounted:
			wrong = append(wrong, i18n.Textf("the data dir %s of %s is not on a mounted volume", s.DataDir, name))
		case s.WALUnmounted != "":
			wrong = append(wrong, i18n.Textf("the WAL directory %s of %s is not on a mounted volume", s.WALUnmounted, name))
		case s.UnexpectedDir != "":
			wrong = append(wrong, i18n.Textf("%s would start with the directory %s", name, s.UnexpectedDir))
		}
	}
	switch {
	case len(wrong) > 0:
		return []casefile.Check{failed("next-start", "verify.next-start-wrong", "Restarting a member would undo the recovery: %s.",
			i18n.Join(wrong, "; "))}
	case len(unknowns) > 0:
		return []casefile.Check{unknown("next-start", i18n.Join(unknowns, "; "))}
	case len(evidence) > 0:
		return []casefile.Check{passed("next-start", evidence, "verify.next-start",
			"Every member will next start with its current data dir and without --force-new-cluster.")}
	}
	return nil
}
