package workflow

import (
	"context"
	"errors"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/engine/run"
)

// carryOut runs a plan. accepted are the words with which the operator has agreed to it;
// they are empty on a resume, where the journal holds them. watch is told each event.
func (w *Workflow) carryOut(ctx context.Context, fleet *rpc.Fleet, folder casefile.Folder, p plan.Plan, accepted string, watch func(run.Update)) error {
	r := run.Runner{Fleet: fleet, Case: folder, By: w.By, Accepted: accepted, Watch: watch, At: w.At}
	if p.Undoes == "" && p.Task == "" && !fresh(fleet, folder) {
		r.Recheck = func(ctx context.Context) error { return w.StillHolds(ctx, fleet, folder, p) }
	}
	if err := r.Run(ctx, p); err != nil {
		return interrupted(ctx, folder, p, err)
	}
	return nil
}

// interrupted tells how to go on after a run that ended early. A run that
// never got its locks has done nothing.
func interrupted(ctx context.Context, folder casefile.Folder, p plan.Plan, err error) error {
	if ctx.Err() == nil {
		return err
	}
	if back := p.Task.WayBack(); back != "" {
		return i18n.WithHint(i18n.Errorf("interrupted (%w)", context.Canceled), "%s", back)
	}
	if entries, rerr := casefile.ReadJournal(folder.Path(casefile.JournalFile)); rerr == nil && !casefile.Accepted(entries) {
		switch {
		case p.Undoes != "":
			return i18n.WithHint(i18n.Errorf("interrupted (%w)", context.Canceled), "nothing was done yet: begin again with the same command")
		case p.Task != "":
			return i18n.WithHint(i18n.Errorf("interrupted (%w)", context.Canceled), "nothing was done yet: `salvor apply %s` carries the plan out", folder.Dir)
		}
		return i18n.WithHint(i18n.Errorf("interrupted (%w)", context.Canceled), "nothing was done yet: begin again with `salvor recover`, or `salvor apply %s`", folder.Dir)
	}
	var stopped *run.Stopped
	switch {
	case errors.As(err, &stopped) && stopped.Undo:
		return i18n.WithHint(i18n.Errorf("interrupted at step %s on %s (%w)", stopped.Step, stopped.Host, context.Canceled), "nothing is lost: `salvor resume %s` goes on", folder.Dir)
	case errors.As(err, &stopped):
		err = i18n.Errorf("interrupted at step %s on %s (%w)", stopped.Step, stopped.Host, context.Canceled)
	default:
		err = i18n.Errorf("interrupted (%w)", context.Canceled)
	}
	return i18n.WithHint(err, "nothing is lost: `salvor resume %s` goes on, `salvor rollback %s` goes back", folder.Dir, folder.Dir)
}

// freshness is how old an observation may be when its plan begins, if the locks
// were held since: a person may think long before he answers, and a cluster
// does not wait.
const freshness = 15 * time.Second

// fresh tells whether a case's facts were gathered under the locks that are held, a
// moment ago.
func fresh(fleet *rpc.Fleet, folder casefile.Folder) bool {
	var f cluster.Facts
	return fleet.Locked() && folder.Read(casefile.FactsFile, &f) == nil && time.Since(f.At) < freshness
}
