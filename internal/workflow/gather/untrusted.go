package gather

import (
	"cmp"

	"github.com/salvor-project/salvor/internal/engine/plan"
)

// buildPlan builds the plan, and marks it if its data or files come from an untrusted backup.
func (g *gathering) buildPlan() (plan.Plan, error) {
	p, err := plan.Build(g.Facts, g.Diagnosis, g.currentChoices())
	if err != nil {
		return p, err
	}
	signer := g.earlierSigner
	for _, file := range g.Facts.StagedFiles() {
		isBase := p.Source.Base != nil && p.Source.Base.Host == file.Host && p.Source.Base.Path == file.Path
		if isBase || p.Source.ID == file.Source().String() {
			signer = cmp.Or(signer, file.Origin.UntrustedSigner)
		}
	}
	return p.WithUntrusted(signer)
}
