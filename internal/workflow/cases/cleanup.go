package cases

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/observe"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/workflow"
	"github.com/salvor-project/salvor/internal/workflow/gather"
	"github.com/salvor-project/salvor/internal/workflow/health"
	"github.com/salvor-project/salvor/internal/workflow/progress"
)

// PlanCleanup plans the deletion of everything that a case moved aside. It refuses unless the cluster passes verification:
// against the case's plan, or against salvor.yaml if the cluster has gone on without the case.
func PlanCleanup(ctx context.Context, w *workflow.Workflow, fleet *rpc.Fleet, caseDir casefile.Directory, p plan.Plan) (cleanup FollowUp, err error) {
	c, err := caseDir.Load()
	if err != nil {
		return cleanup, err
	}
	c.Plan = &p
	overtaken := false
	if p.Task.IsIncident() {
		now := workflow.Observe(ctx, fleet, w.ObserveTimeout(), observe.HashNone)
		if overtaken, err = isOvertaken(ctx, fleet, c, now); err != nil {
			return cleanup, err
		}
		cleanup.Seen = &now.Facts
	}
	if overtaken {
		err = verifyCurrentCluster(ctx, w, fleet)
	} else {
		err = verifyBeforeCleanup(ctx, fleet, caseDir, c)
	}
	if err != nil {
		return cleanup, err
	}
	cleanup.Plan, err = plan.Cleanup(p, plan.Choices{Case: followUpName(caseDir, "cleanup"), Overtaken: overtaken, FoundNoData: foundNoData(c)})
	return cleanup, err
}

// foundNoData reports whether a case has replaced data dirs, and its journal shows that each was absent or empty.
func foundNoData(c casefile.Case) bool {
	return c.Plan.HasStep(action.KindSetAside) && !slices.ContainsFunc(c.Plan.Steps, func(s plan.Step) bool {
		var moved action.Moved
		return s.Action.Kind() == action.KindSetAside && (casefile.Result(c.Journal, s.ID, &moved) != nil || !moved.Empty && !moved.NothingThere())
	})
}

// isOvertaken reports whether the cluster has gone on without a case, or on other data than the case has left it.
// It fails while a later case is unfinished, because that may still need the files.
func isOvertaken(ctx context.Context, fleet *rpc.Fleet, c casefile.Case, now workflow.Observation) (bool, error) {
	history, own := now.Facts.Cases(), c.Record()
	if open, found := history.Unfinished(); found && open.Name != c.Name && open.Began.After(own.Began) && open.BuiltRevision > 0 {
		return false, i18n.WithHint(i18n.Errorf("the later case %s is unfinished, so nothing was deleted", open.Name), "`salvor diagnose` shows what the cluster needs now")
	}
	if history.SupersededBy(own) != "" || history.RebuiltAfter(own) != "" {
		return true, nil
	}
	if own.Repair && !own.Finished {
		return true, nil // if the cluster passes verification, it works without the remaining steps
	}
	if own.Finished {
		expected := cmp.Or(gather.ProgressOf(ctx, fleet, c).Built, c.Plan.Expect.ClusterID)
		return expected != 0 && now.Diagnosis.ClusterID.Value != expected, nil
	}
	return !gather.ChangedData(ctx, fleet, c, now).IsZero(), nil
}

// verifyCurrentCluster requires that the cluster in salvor.yaml, or else the one in fleet, is healthy, and has not lost its data.
func verifyCurrentCluster(ctx context.Context, w *workflow.Workflow, fleet *rpc.Fleet) error {
	if cfg, err := w.Config(); err == nil && sameCluster(cfg, fleet.Config) {
		if fleet, err = w.Fleet(cfg); err != nil {
			return err
		}
		defer fleet.Close()
	}
	if d := gather.Diagnose(ctx, w, fleet).Diagnosis; d.Replaced() || d.Scenario == diagnose.Rewound {
		return i18n.WithHint(i18n.Errorf("%w, so nothing was deleted", plan.WithSummary(plan.ErrRefused, d)), "`salvor diagnose` shows what the cluster needs now")
	}
	v := health.Verify(ctx, fleet)
	if !v.Passed && !workflow.FailsOnly(v, "nodes", "endpoints", "load-balancer") {
		return i18n.WithHint(i18n.Errorf("%w, so nothing was deleted", workflow.ErrVerdict), "`salvor diagnose` shows what the cluster needs now")
	}
	return ctx.Err()
}

// verifyBeforeCleanup verifies the case again before anything is deleted. The stored verdict may
// be old, and the case may since have been rolled back in whole or in part. Failed checks of nodes,
// endpoints and the load balancer are ignored, because they say nothing about the data.
func verifyBeforeCleanup(ctx context.Context, fleet *rpc.Fleet, caseDir casefile.Directory, c casefile.Case) error {
	p, dir := *c.Plan, cmdline.QuoteShell(caseDir.Dir)
	verifiedBelow := c.Verdict == nil && p.Task == "" && casefile.Ended(c.Journal) // a mirror has no verdict
	switch {
	case c.Verdict == nil && casefile.Begun(c.Journal) && !casefile.Ended(c.Journal):
		return i18n.WithHint(i18n.Errorf("case %s has not passed verification, so nothing was deleted", c.Name), "continue with `salvor case resume %s`", dir)
	case !verifiedBelow && (c.Verdict == nil || !c.Verdict.Passed):
		return i18n.WithHint(i18n.Errorf("case %s has not passed verification, so nothing was deleted", c.Name), "run `salvor cluster verify %s` to verify it again", dir)
	case p.Task != "":
		return nil // a task only moves copies aside, and later plans may have changed its files
	}
	v, err := workflow.VerifyUntilPassed(ctx, fleet, caseDir, p, workflow.SteadyTimeout)
	if err == nil && !v.Passed && !workflow.FailsOnly(v, "nodes", "endpoints", "load-balancer") {
		return i18n.WithHint(i18n.Errorf("%w, so nothing was deleted", workflow.ErrVerdict), "`salvor cluster verify %s` shows the failed checks; `salvor diagnose` shows what the cluster needs now", dir)
	}
	return err
}

// Unstarted is a case whose plan never ran, for example because it was declined.
type Unstarted struct {
	casefile.Directory
	Config   cluster.Config
	scenario diagnose.Scenario
	missing  error // set if the case directory does not exist here
}

// OpenUnstarted opens a case whose plan never ran. ok is false if it has been started. A case
// without a local directory counts as unstarted, because it may have left a backup on a host.
func OpenUnstarted(w *workflow.Workflow, arg string) (c Unstarted, ok bool, err error) {
	caseDir, err := Open(w, arg)
	if errors.Is(err, fs.ErrNotExist) {
		cfg, configErr := w.Config()
		return Unstarted{Directory: casefile.Directory{Dir: filepath.Join(w.Cases, filepath.Base(arg))}, Config: cfg, missing: err}, configErr == nil, errors.Join(err, configErr)
	}
	if err != nil {
		return Unstarted{}, false, err
	}
	entries, err := casefile.ReadJournal(caseDir.Path(casefile.JournalFile))
	if err != nil || casefile.Begun(entries) {
		return Unstarted{}, false, err
	}
	stored, err := caseDir.Load()
	switch {
	case err != nil:
		return Unstarted{}, false, err
	case stored.Plan != nil:
		return Unstarted{caseDir, stored.Plan.Config, stored.Plan.Scenario, nil}, stored.Plan.Undoes == "", nil
	case stored.Facts != nil && stored.Diagnosis != nil:
		return Unstarted{caseDir, stored.Facts.Config, stored.Diagnosis.Scenario, nil}, true, nil
	}
	return Unstarted{}, false, nil
}

// PlanForget plans the removal of the backups that were fetched for an unstarted case. No
// verification is needed, since the case changed nothing.
func PlanForget(ctx context.Context, out progress.Reporter, fleet *rpc.Fleet, c Unstarted) (plan.Plan, error) {
	unreachable, err := unreachableHosts(ctx, fleet)
	if err != nil {
		return plan.Plan{}, err
	}
	for _, name := range slices.Sorted(maps.Keys(unreachable)) {
		out.Print("host %s is unreachable and may still hold files of this case: %v", name, unreachable[name])
	}
	fetchedPaths := fetchedBackups(ctx, fleet)[c.Name()]
	if len(fetchedPaths) == 0 {
		err := c.missing
		if err == nil {
			err = i18n.WithHint(i18n.Errorf("case %s has nothing to clean up: it never ran, and no backup was fetched for it", c.Name()), "`salvor case list` lists all cases")
		}
		return plan.Plan{}, err
	}
	if err := checkUnstarted(ctx, fleet, c.Name(), fetchedPaths); err != nil {
		return plan.Plan{}, err
	}
	return plan.DiscardFetched(c.Config, c.Name(), c.scenario, fetchedPaths, plan.Choices{Case: followUpName(c.Directory, "cleanup")})
}

// checkUnstarted checks the case's mirrors on the hosts. If another coordinator has started the
// case, it still needs the fetched backups.
func checkUnstarted(ctx context.Context, fleet *rpc.Fleet, name string, fetchedPaths map[string]string) error {
	for _, host := range slices.Sorted(maps.Keys(fetchedPaths)) {
		client, err := fleet.Client(ctx, host)
		if err != nil {
			return err
		}
		b, err := client.GetCase(ctx, name, casefile.JournalFile)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return i18n.Errorf("check whether case %s was started: %w", name, err)
		}
		if entries, err := casefile.ParseJournal(b); err != nil || casefile.Begun(entries) {
			return i18n.WithHint(errors.Join(i18n.Errorf("case %s was started from another host, according to the mirror on %s, so nothing was deleted", name, host), err),
				"continue it with `salvor case resume %s`", name)
		}
	}
	return nil
}
