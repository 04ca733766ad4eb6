package diagnose

import (
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
)

// DisplayedCandidates returns the candidates with Chosen on the one that Next restores. In a conflict, that
// can differ from the default source, which plans and the JSON output call chosen.
func (d Diagnosis) DisplayedCandidates() []selection.Candidate {
	named, found := selection.First(d.Candidates, func(c selection.Candidate) bool { return c.ID == d.Step.Source })
	if _, hasDefault := d.Chosen(); !found || named.Chosen || !hasDefault {
		return d.Candidates
	}
	all := slices.Clone(d.Candidates)
	for i := range all {
		switch c := &all[i]; {
		case c.ID == named.ID:
			c.Chosen, c.Why = true, i18n.Textf("recommended, but used only if you name it: --source %s", c.ID)
		case c.Chosen:
			c.Chosen = false
			if strings.HasPrefix(c.Why.Key, "candidate.chosen.") {
				c.Why = i18n.Textf("not chosen: %s is recommended", named.ID)
			}
		}
	}
	return all
}
