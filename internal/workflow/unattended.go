package workflow

import (
	"context"
	"path/filepath"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/engine/run"
)

// RunUnattended runs a case that salvor.yaml has approved in advance. The directory is empty if
// no plan was made.
func (w *Workflow) RunUnattended(ctx context.Context, fleet *rpc.Fleet, approval string, planner func(name string) (plan.Plan, error), watch func(run.Update)) (casefile.Directory, error) {
	r, err := w.RunCase(ctx, fleet, Case{
		Plan: func(_ context.Context, name string) (plan.Plan, error) { return planner(name) },
		Approve: func(_ context.Context, p plan.Plan) (string, error) {
			w.Progress.Log.With("case", p.Case).Info("%s: %s, %s", filepath.Join(w.Cases, p.Case), i18n.Plural(len(p.Steps), "%d step", "%d steps"), approval)
			for _, warning := range p.Warnings {
				w.Progress.Log.Warn("%s", cluster.PrintableLine(warning.In(w.Progress.Lang)))
			}
			return approval, nil
		},
		Progress: func(plan.Plan) (func(run.Update), func()) { return watch, func() {} },
	})
	return r.CaseDir, err
}
