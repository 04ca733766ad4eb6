package gather

import (
	"cmp"
	"context"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/needs"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/workflow"
	"github.com/salvor-project/salvor/internal/workflow/contents"
	"github.com/salvor-project/salvor/internal/workflow/suspects"
)

// suspectsTimeout limits a recovery's search for changes, which may download a backup.
const suspectsTimeout = 3 * time.Minute

// findSuspects adds the changes to the objects on which the broken link depends. For a recovery, it also copies
// the objects of their undo to a host.
func (g *gathering) findSuspects(ctx context.Context) error {
	o, _ := g.Diagnosis.ObjectOutage(g.Facts)
	fleet, limit := *g.fleet, g.w.ObserveTimeout()
	if o.Link.Name == cluster.LinkEndpoint {
		fleet.Config.Kubernetes.Nodes = plan.SuperuserNodes(g.Facts, o.Host)
	}
	if g.Goal == needs.ForRecovery {
		limit = max(limit, suspectsTimeout)
	}
	notice := time.AfterFunc(workflow.ProgressDelay, func() { g.w.Progress.Print("looking for changes to objects for up to %s …", limit) })
	search, cancel := context.WithTimeout(ctx, limit)
	found, err := suspects.Find(search, &fleet, suspects.Question{Facts: g.Facts, Link: o.Link, MayUndo: g.Diagnosis.MayBeUndone(o),
		Chain: g.Diagnosis.Chain, Thorough: g.Goal == needs.ForRecovery, Case: cmp.Or(g.choices.Case, "diagnosis")})
	notice.Stop()
	cancel()
	if err == nil && !found.Undo.IsZero() && g.Goal == needs.ForRecovery {
		err = g.stageUndo(ctx, found)
	}
	if g.Facts.Suspects = cluster.From(found.Suspects, err); err != nil {
		g.w.Progress.Remark("Whether a change to an object is the cause is unknown: %v", err)
	}
	return ctx.Err()
}

func (g *gathering) stageUndo(ctx context.Context, found suspects.Result) error {
	staged, err := contents.New("")
	if err != nil {
		return err
	}
	defer staged.Close()
	if g.choices.Undo, err = found.Preview.ForRepair(staged); err != nil {
		return err
	}
	return found.Preview.Stage(ctx, g.fleet, staged)
}
