package workflow

import (
	"context"
	"path/filepath"

	"github.com/salvor-project/salvor/internal/casefile"
	"github.com/salvor-project/salvor/internal/cluster"
	"github.com/salvor-project/salvor/internal/plan"
	"github.com/salvor-project/salvor/internal/remote"
	"github.com/salvor-project/salvor/internal/run"
	"github.com/salvor-project/salvor/internal/say"
)

// unattended runs a case that salvor.yaml has approved in advance. The folder is empty if
// no plan was made.
func (w *Workflow) unattended(ctx context.Context, fleet *remote.Fleet, approval string, planner func(name string) (plan.Plan, error), watch func(run.Update)) (casefile.Folder, error) {
	r, err := w.RunCase(ctx, fleet, Case{
		Plan: func(_ context.Context, name string) (plan.Plan, error) { return planner(name) },
		Approve: func(_ context.Context, p plan.Plan) (string, error) {
			w.log("%s: %s, %s", filepath.Join(w.Cases, p.Case), say.Count(len(p.Steps), "step"), approval)
			for _, warning := range p.Warnings {
				w.log("%s", cluster.PrintableLine(warning.In(w.Lang)))
			}
			return approval, nil
		},
		Progress: func(plan.Plan) (func(run.Update), func()) { return watch, func() {} },
	})
	return r.Folder, err
}
