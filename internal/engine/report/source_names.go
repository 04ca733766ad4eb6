package report

import (
	"slices"

	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
)

// namedSources returns the candidates for display. A copy that Salvor has fetched takes the name and the place of
// its origin, which is what the operator has chosen and what the plan names.
func namedSources(all []selection.Candidate) (out []selection.Candidate) {
	names, fetched := map[string]string{}, map[string]bool{}
	for _, c := range all {
		if c.Name() != c.ID {
			names[c.ID], names[c.Location()], fetched[c.Name()] = c.Name(), c.Name(), true
		}
	}
	for _, c := range all {
		if fetched[c.ID] {
			continue
		}
		c.ID, c.Why.Args = c.Name(), slices.Clone(c.Why.Args)
		for i, arg := range c.Why.Args {
			if name, ok := names[arg]; ok {
				c.Why.Args[i] = name
			}
		}
		out = append(out, c)
	}
	return out
}
