package workflow

import (
	"cmp"
	"context"

	"github.com/salvor-project/salvor/internal/casefile"
	"github.com/salvor-project/salvor/internal/cluster"
	"github.com/salvor-project/salvor/internal/plan"
	"github.com/salvor-project/salvor/internal/remote"
	"github.com/salvor-project/salvor/internal/run"
	"github.com/salvor-project/salvor/internal/say"
)

// unattended locks the machines, plans, and carries out as a case what salvor.yaml has
// approved beforehand. The folder has no name where it did not come to a plan.
func (w *Workflow) unattended(ctx context.Context, fleet *remote.Fleet, approval string, planner func(name string) (plan.Plan, error), watch func(run.Update)) (folder casefile.Folder, err error) {
	name, err := NewCase(fleet)
	if err = cmp.Or(err, Lock(ctx, fleet, name)); err != nil {
		return folder, err
	}
	p, err := planner(name)
	if err != nil {
		return folder, err
	}
	if folder, err = w.CaseFolder(name); err != nil {
		return folder, err
	}
	if err := folder.Write(casefile.PlanFile, p); err != nil {
		return folder, err
	}
	w.log("%s: %s, %s", folder.Dir, say.Count(len(p.Steps), "step"), approval)
	for _, warning := range p.Warnings {
		w.log("%s", cluster.PrintableLine(warning.In(w.Lang)))
	}
	if err := w.CarryOut(ctx, fleet, folder, p, approval, watch); err != nil {
		return folder, err
	}
	v, err := w.Judge(ctx, fleet, folder, p, Settle)
	return folder, cmp.Or(err, Outcome(folder, p, v))
}
