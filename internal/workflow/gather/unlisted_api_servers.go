package gather

import (
	"context"

	"github.com/salvor-project/salvor/internal/workflow"
	"github.com/salvor-project/salvor/internal/workflow/login"
	"github.com/salvor-project/salvor/internal/workflow/unlisted"
)

// addAPIServers adds the API servers that the data names to the fleet and the facts, so that the plan
// stops them. Those that cannot be added are passed to the planner.
func (g *gathering) addAPIServers(ctx context.Context) {
	search := unlisted.APIServerSearch{Fleet: g.fleet, Facts: g.Facts, Timeout: workflow.SurveyTimeout,
		Dialer: &login.Dialer{Transport: g.w.Transport, Version: g.w.Version, Timeout: unlisted.LoginTimeout}}
	if g.fleet.Locked() {
		search.Case = g.choices.Case
	}
	addresses, err := search.Addresses(ctx, g.Plan.Source)
	if err != nil {
		g.w.Progress.Print("cannot read the API servers from the data (%s): stop any that the plan does not show", err)
	}
	g.fleet, g.choices.UnlistedAPIServers = search.Connect(ctx, addresses)
	if g.fleet != search.Fleet {
		g.observe(ctx)
	}
}
