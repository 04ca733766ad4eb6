package rules_test

import (
	"slices"
	"testing"

	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
)

func TestFindingsHaveTheValuesThatTheirRuleNames(t *testing.T) {
	for _, x := range stories.Fixtures() {
		w := stories.HealthyControlPlane()
		x.Break(w)
		findings := diagnose.Diagnose(w.Facts).Findings
		i := slices.IndexFunc(findings, func(f rules.Finding) bool { return f.Code == x.Code })
		if i < 0 {
			t.Errorf("%s is missing; got %v", x.Code, findings)
		} else if given := len(findings[i].Text.Args) - 1; given != rules.ParamCount(x.Code) {
			t.Errorf("%s has %d values, but its rule names %d", x.Code, given, rules.ParamCount(x.Code))
		}
	}
}
