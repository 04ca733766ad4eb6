package recovery

import (
	"context"
	"errors"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/engine/run"
	"github.com/salvor-project/salvor/internal/workflow"
	"github.com/salvor-project/salvor/internal/workflow/cases"
	"github.com/salvor-project/salvor/internal/workflow/gather"
	"github.com/salvor-project/salvor/internal/workflow/suspects"
)

// maxPlans limits the plans of one recovery, in case each repair seems to uncover a new cause. It exceeds the
// trials of package suspects, because a failed trial is taken back by the attempt after it.
const maxPlans = 12

// Attempt is one diagnosis, and how far the plan for it got.
type Attempt struct {
	workflow.Result
	Diagnosis diagnose.Diagnosis
	Err       error
}

// Operator shows the attempts of a recovery to a person, and gets each approval.
type Operator interface {
	// Begin returns the approver and the other settings of a new case.
	Begin(fleet *rpc.Fleet) workflow.Case
	// Diagnosed is given the diagnosis of an attempt, before anything else is shown.
	Diagnosed(workflow.Observation)
	// Resume finishes an interrupted case, and returns its plan.
	Resume(ctx context.Context, name string) (plan.Plan, error)
	// NotEnough says that an attempt has failed, and that another follows.
	NotEnough(Attempt)
	// Undo rolls back a repair that has not helped.
	Undo(context.Context, Attempt) error
	// Finish shows the last attempt, and returns the recovery's error. earlier is the attempt that
	// failed before it and was not undone, or nil.
	Finish(ctx context.Context, fleet *rpc.Fleet, last Attempt, earlier *Attempt) error
}

// errNoBetter ends an attempt, so that the repair before it can be undone first.
var errNoBetter = i18n.Errorf("the repair has not helped")

// Run recovers a cluster. It continues an interrupted case if it can. If a repair uncovers another cause, it
// goes on with the plan for that one, and if a repair changes nothing, it undoes it and tries the next.
func Run(ctx context.Context, w *workflow.Workflow, cfg cluster.Config, request gather.Request, operator Operator) error {
	s := series{w: w, cfg: cfg, operator: operator, options: Options{Request: request}}
	for {
		if goesOn, err := s.next(ctx); !goesOn {
			return err
		}
	}
}

// series is the state that one attempt leaves to the next.
type series struct {
	w        *workflow.Workflow
	cfg      cluster.Config
	operator Operator
	options  Options
	earlier  *Attempt
}

// next makes one attempt, and reports whether another must follow.
func (s *series) next(ctx context.Context) (goesOn bool, err error) {
	fleet, err := s.w.Fleet(s.cfg)
	if err != nil {
		return false, err
	}
	defer fleet.Close()
	a := s.attempt(ctx, fleet)
	unfinished, isUnfinished := errors.AsType[UnfinishedError](a.Err)
	switch {
	case errors.Is(a.Err, errNoBetter):
		_ = fleet.Close() // the rollback locks the hosts itself
		undone := *s.earlier
		s.earlier, s.cfg.Inquiry.Tried = nil, append(s.cfg.Inquiry.Tried, suspects.Tried(undone.Diagnosis.Repairs())...)
		err := s.operator.Undo(ctx, undone)
		return err == nil, err
	case isUnfinished:
		_ = fleet.Close() // the case locks the hosts itself
		s.options.Fresh = true
		p, err := s.operator.Resume(ctx, unfinished.Case)
		if errors.Is(err, workflow.ErrStale) || errors.Is(err, workflow.ErrClosed) {
			s.w.Progress.Print("Salvor makes a new plan, because %s.", err)
			return true, nil
		}
		if resumed, ok := s.resumedAttempt(unfinished.Case, p, err); ok && ctx.Err() == nil && s.mayHaveUncoveredCause(resumed) {
			s.goOnAfter(resumed)
			return true, nil
		}
		return err == nil && p.Undoes != "", err // a rollback recovers nothing
	case ctx.Err() == nil && s.mayHaveUncoveredCause(a):
		s.goOnAfter(a)
		return true, nil
	}
	return false, s.operator.Finish(ctx, fleet, a, s.earlier)
}

// goOnAfter notes a failed attempt, which the next one takes back if it has not helped.
func (s *series) goOnAfter(a Attempt) {
	s.operator.NotEnough(a)
	s.earlier, s.options.Tried = &a, append(s.options.Tried, a.Diagnosis.Problem())
}

// resumedAttempt describes a repair that an earlier command began, and that has ended with an error.
func (s *series) resumedAttempt(name string, p plan.Plan, ended error) (Attempt, bool) {
	if ended == nil || p.Task != plan.TaskRepair {
		return Attempt{}, false
	}
	dir, err := cases.Open(s.w, name)
	if err != nil {
		return Attempt{}, false
	}
	c, err := dir.Load()
	if err != nil || c.Diagnosis == nil {
		return Attempt{}, false
	}
	return Attempt{Result: workflow.Result{Plan: p, CaseDir: dir}, Diagnosis: *c.Diagnosis, Err: ended}, true
}

func (s *series) attempt(ctx context.Context, fleet *rpc.Fleet) (a Attempt) {
	o := s.options
	o.Case = s.operator.Begin(fleet)
	o.Diagnosed = func(seen workflow.Observation) error {
		if s.earlier != nil && s.earlier.Plan.IsWorthUndoing() && seen.Diagnosis.IsNoBetterThan(s.earlier.Diagnosis) {
			return errNoBetter
		}
		a.Diagnosis = seen.Diagnosis
		s.operator.Diagnosed(seen)
		return nil
	}
	a.Result, a.Err = Once(ctx, s.w, fleet, o)
	return a
}

// mayHaveUncoveredCause reports whether a plan has failed that changes no data, so that another can follow it.
func (s *series) mayHaveUncoveredCause(a Attempt) bool {
	failed := errors.Is(a.Err, workflow.ErrVerdict) || errors.As(a.Err, new(*run.Stopped))
	changesNoData := a.Plan.Task == plan.TaskRepair || a.Plan.OnlyStarts()
	return failed && changesNoData && s.options.Source == cluster.Source{} && len(s.options.Tried) < maxPlans-1
}
