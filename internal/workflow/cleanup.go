package workflow

import (
	"context"
	"errors"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/rpc"
)

// PlanCleanup makes the plan that deletes what a case has set aside; it refuses a case
// without a passed verdict, and one whose cluster is no longer well.
func (w *Workflow) PlanCleanup(ctx context.Context, fleet *rpc.Fleet, folder casefile.Folder, p plan.Plan) (plan.Plan, error) {
	var v casefile.Verdict
	if err := folder.Read(casefile.VerdictFile, &v); err != nil || !v.Passed {
		return plan.Plan{}, i18n.WithHint(i18n.Errorf("case %s has no passed verdict: nothing is deleted", folder.Name()), "`salvor verify %s` looks again", folder.Dir)
	}
	if err := stillProven(ctx, fleet, folder, p); err != nil {
		return plan.Plan{}, err
	}
	name, err := followUp(folder, "cleanup")
	if err != nil {
		return plan.Plan{}, err
	}
	return plan.Cleanup(p, plan.Choices{Case: name})
}

// stillProven looks again before anything is deleted: a passed verdict may be
// old, and the case may have been rolled back since, as a whole or in part. That
// a node or a load balancer is out of service today has nothing to do with it.
func stillProven(ctx context.Context, fleet *rpc.Fleet, folder casefile.Folder, p plan.Plan) error {
	if p.Task != "" {
		return nil // what it set aside are copies; later plans may have changed what it put
	}
	v, err := prove(ctx, fleet, folder, p, Steady)
	switch {
	case err != nil:
		return err
	case !v.Passed && !nothingElse(v, "nodes", "endpoints", "load-balancer"):
		return i18n.WithHint(i18n.Errorf("%w any more: nothing is deleted", ErrVerdict), "`salvor verify %s` says what differs; `salvor diagnose` says what the cluster needs now", folder.Dir)
	}
	return nil
}

// Idle is a case that has done nothing, such as one that was declined.
type Idle struct {
	casefile.Folder
	Config   cluster.Config
	scenario diagnose.Scenario
	missing  error // why its folder is not here, if it is not
}

// IdleCase opens a case if it has done nothing; ok is false for one that was
// begun. One without a folder here may still have left a backup on a host.
func (w *Workflow) IdleCase(arg string) (c Idle, ok bool, err error) {
	folder, err := w.OpenCase(arg)
	if errors.Is(err, fs.ErrNotExist) {
		cfg, lerr := w.Config()
		return Idle{Folder: casefile.Folder{Dir: filepath.Join(w.Cases, filepath.Base(arg))}, Config: cfg, missing: err}, lerr == nil, errors.Join(err, lerr)
	}
	if err != nil {
		return Idle{}, false, err
	}
	entries, err := casefile.ReadJournal(folder.Path(casefile.JournalFile))
	if err != nil || casefile.Begun(entries) {
		return Idle{}, false, err
	}
	all, err := folder.Load()
	switch {
	case err != nil:
		return Idle{}, false, err
	case all.Plan != nil:
		return Idle{folder, all.Plan.Config, all.Plan.Scenario, nil}, all.Plan.Undoes == "", nil
	case all.Facts != nil && all.Diagnosis != nil:
		return Idle{folder, all.Facts.Config, all.Diagnosis.Scenario, nil}, true, nil
	}
	return Idle{}, false, nil
}

// PlanForget makes the plan that removes what was fetched for a case that has done
// nothing: there is nothing to be proven before.
func (w *Workflow) PlanForget(ctx context.Context, fleet *rpc.Fleet, c Idle) (plan.Plan, error) {
	away, err := unreached(ctx, fleet)
	if err != nil {
		return plan.Plan{}, err
	}
	at := fetchedFor(ctx, fleet)[c.Name()]
	if len(at) == 0 {
		err := c.missing
		if err == nil {
			err = i18n.WithHint(i18n.Errorf("case %s has done nothing, and nothing was fetched for it: there is nothing to clean up", c.Name()), "`salvor cases` lists all cases")
		}
		for _, name := range slices.Sorted(maps.Keys(away)) {
			w.tell("host %s is not reached, and may hold something: %v", name, away[name])
		}
		return plan.Plan{}, err
	}
	if err := notBegun(ctx, fleet, c.Name(), at); err != nil {
		return plan.Plan{}, err
	}
	name, err := followUp(c.Folder, "cleanup")
	if err != nil {
		return plan.Plan{}, err
	}
	return plan.Forget(c.Config, c.Name(), c.scenario, at, plan.Choices{Case: name})
}

// notBegun asks the mirrors on the hosts: a case that was begun from another
// machine still needs what was fetched for it.
func notBegun(ctx context.Context, fleet *rpc.Fleet, name string, at map[string]string) error {
	for _, host := range slices.Sorted(maps.Keys(at)) {
		h, err := fleet.Host(host)
		if err != nil {
			return err
		}
		client, err := h.Client(ctx)
		if err != nil {
			return err
		}
		b, err := client.GetCase(ctx, name, casefile.JournalFile)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return i18n.Errorf("look whether case %s was begun: %w", name, err)
		}
		if entries, err := casefile.ParseJournal(b); err != nil || casefile.Begun(entries) {
			return i18n.WithHint(errors.Join(i18n.Errorf("case %s was begun from another machine, as the mirror on %s says: nothing is deleted", name, host), err),
				"`salvor resume %s` goes on with it", name)
		}
	}
	return nil
}
