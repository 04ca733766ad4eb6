package run

import (
	"context"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/engine/plan"
)

// cleanUpTimeout limits how long an interrupted run keeps its operator waiting.
const cleanUpTimeout = 10 * time.Second

// cleanUp removes what the groups of an interrupted run have created so far. A resume repeats those groups.
func (r *Runner) cleanUp(ctx context.Context, done, begun map[plan.StepID]bool) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanUpTimeout)
	defer cancel()
	for _, s := range r.dueCleanUps(done, begun) {
		_ = r.runStep(ctx, r.adapted(s)) // the journal and the progress have its error
	}
}

func (sc *schedule) dueCleanUps(done, begun map[plan.StepID]bool) []plan.Step {
	return slices.DeleteFunc(slices.Clone(sc.plan.Steps), func(s plan.Step) bool {
		traits := s.Action.Traits()
		return !traits.CleansUp || done[s.ID] || !slices.ContainsFunc(sc.plan.Steps, func(x plan.Step) bool {
			return begun[x.ID] && x.Action.Traits().Group == traits.Group
		})
	})
}
