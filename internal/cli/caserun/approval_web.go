package caserun

import (
	"context"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/cli/console"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/web/jobs"
)

// confirmInBrowser asks the terminal's questions through the web console that started this process.
func confirmInBrowser(ctx context.Context, prompt *jobs.Prompt, p plan.Plan, all []confirmation) error {
	proposal := jobs.Proposal{Plan: p}
	for _, c := range all {
		proposal.Questions = append(proposal.Questions, c.question)
	}
	return prompt.Ask(ctx, proposal, func(words []string) error {
		for i, c := range all {
			if !console.Confirms(words[i], c.want) {
				return i18n.Errorf("not approved: type `%s` in full to continue", c.want)
			}
		}
		return nil
	})
}
