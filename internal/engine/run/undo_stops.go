package run

import (
	"context"
	"errors"
	"slices"

	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/plan"
)

// undoStops runs the steps that enable what a failed plan has stopped, if that plan only starts members.
// It has changed no data, so nothing has to stay down. It reports whether all of them succeeded.
func (r *Runner) undoStops(ctx context.Context, done, begun map[plan.StepID]bool) bool {
	var pending []plan.Step
	for _, s := range r.plan.Steps {
		enables := s.Action.Traits().Enables
		wasStopped := slices.ContainsFunc(r.plan.Steps, func(x plan.Step) bool {
			return (begun[x.ID] || done[x.ID]) && x.Host == s.Host && x.Action.Traits().Stops == enables
		})
		if enables != (action.Process{}) && wasStopped && !begun[s.ID] && !done[s.ID] {
			pending = append(pending, s)
		}
	}
	errs := wait.Parallel(pending, func(s plan.Step) error {
		unprepared := slices.ContainsFunc(s.Needs, func(id plan.StepID) bool {
			x, _ := r.plan.Step(id)
			return x.Host == s.Host && !done[id]
		})
		if unprepared && memberStartedBy(s.Action) != "" {
			return ErrUnsure
		}
		return r.runStep(ctx, s) // the journal has its error
	})
	return len(pending) > 0 && errors.Join(errs...) == nil
}
