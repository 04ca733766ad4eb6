package run

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/host/transport"
)

// Runner executes one plan.
type Runner struct {
	Fleet *rpc.Fleet
	Case  casefile.Directory
	// By identifies the operator, as user@host.
	By string
	// Accepted is what the operator approved. It is journaled once the locks are held. It is empty for
	// a resume, whose journal already has it.
	Accepted string
	// Recheck, if not nil, observes the cluster again and returns an error if the plan must no longer run. It is
	// called with the locks held, before any step. begun is true if an earlier run may have changed a host.
	Recheck func(ctx context.Context, begun bool) error
	// After is when the last case that this one knows of began.
	After time.Time
	// Workers connects to the unlisted workers among some nodes, and locks them. It returns a configuration
	// that includes them. Only a plan with action.RestartWorkers needs it.
	Workers func(context.Context, []cluster.StoredNode) ([]*rpc.Host, cluster.Config)
	// OnUpdate, if not nil, receives progress updates. It is called from several goroutines.
	OnUpdate func(Update)
	// OnPoint, if not nil, is called at every Point of a step. Tests use it to kill the process there.
	OnPoint func(Point, plan.StepID)

	schedule
	journal *mirroredJournal
}

// schedule decides which steps of a plan can run, be skipped or must be repeated. It does no I/O.
type schedule struct {
	plan plan.Plan
	// unreachable and skipped are the hosts and steps that the run continues without, each with the
	// reason.
	unreachable map[string]error
	skipped     map[plan.StepID]error
}

// Point is a position within a step, relative to its journal entries.
type Point string

// The points, in order.
const (
	BeforeStarted Point = "before-started"
	AfterStarted  Point = "after-started"
	BeforeDone    Point = "before-done"
	AfterDone     Point = "after-done"
)

// Update reports the progress of a step.
type Update struct {
	Step        plan.Step
	Event       casefile.Event
	AlreadyDone bool
	Progress    *transport.Progress
	Elapsed     time.Duration
	Err         error
}

// Stopped is the error for a run that ended before its plan was complete. The case can be resumed.
type Stopped struct {
	// Case is the path of the case directory.
	Case string
	// IsUndo is true if the plan was itself a rollback or a cleanup.
	IsUndo bool
	Step   plan.StepID
	Host   string
	Err    error
	// advice, if not zero, replaces the default hint.
	advice i18n.Text
}

// Text returns the message, which names the step and the host.
func (s *Stopped) Text() i18n.Text {
	return i18n.Textf("stopped at step %s on %s: %v", s.Step, s.Host, s.Err)
}

// Error implements error.
func (s *Stopped) Error() string { return s.Text().String() }

// Unwrap returns the cause.
func (s *Stopped) Unwrap() error { return s.Err }

// Hint returns the command to run next.
func (s *Stopped) Hint() i18n.Text {
	if !s.advice.IsZero() {
		return s.advice
	}
	dir := cmdline.QuoteShell(s.Case)
	if s.IsUndo {
		return i18n.Textf("fix the cause, then run `salvor case resume %s`", dir)
	}
	return i18n.Textf("fix the cause, then run `salvor case resume %s` (or `salvor case rollback %s`)", dir, dir)
}

// ErrUnsure is returned when only the operator can determine whether a step took effect.
var ErrUnsure = i18n.Errorf("cannot tell whether this step was done; inspect the host before you continue")

// ErrNotAccepted is returned for a plan that no operator has approved.
var ErrNotAccepted = i18n.Errorf("this plan has not been approved")

// Run locks the plan's hosts, mirrors the case to them, and runs every step that the journal does
// not show as done. Independent steps run in parallel. Each step first checks whether it has
// already taken effect.
func (r *Runner) Run(ctx context.Context, p plan.Plan) error {
	if r.Accepted == "" { // a resume
		if entries, err := casefile.ReadJournal(r.Case.Path(casefile.JournalFile)); err != nil || !casefile.Accepted(entries) {
			return errors.Join(ErrNotAccepted, err)
		}
	}
	r.schedule = schedule{plan: p, unreachable: map[string]error{}, skipped: map[plan.StepID]error{}}
	if err := r.checkSecrets(); err != nil {
		return err
	}
	if err := r.lock(ctx); err != nil {
		return err
	}
	journal, done, begun, err := r.openJournal()
	if err != nil {
		return err
	}
	r.journal = journal
	defer journal.close()
	if r.Recheck != nil {
		if err := r.Recheck(ctx, journal.changedHosts); err != nil {
			return err
		}
	}
	if err := journal.mirrorDocuments(ctx); err != nil {
		return err
	}
	if r.Accepted != "" {
		if err := journal.write(ctx, casefile.Entry{Plan: p.ID, Event: casefile.EventAccepted, By: r.By, Note: r.Accepted}); err != nil {
			return err
		}
	}
	began := casefile.Entry{Plan: p.ID, Event: casefile.EventBegan, By: r.By}
	if r.After.After(time.Now()) {
		began.After = r.After
	}
	if err := journal.write(ctx, began); err != nil {
		return err
	}
	if err = r.recheckDoneSteps(ctx, begun, done); err == nil {
		err = r.runSteps(ctx, done)
	}
	end := casefile.Entry{Plan: p.ID, Event: casefile.EventEnded, Interrupted: err != nil && ctx.Err() != nil}
	end.Error, end.ErrorText = i18n.Record(i18n.ErrorText(err))
	return errors.Join(err, journal.write(context.WithoutCancel(ctx), end))
}

type stepResult struct {
	step plan.Step
	err  error
}

// runSteps runs the steps as their dependencies allow. After a failure that the plan cannot
// tolerate, it starts no new step and waits for the running ones.
func (r *Runner) runSteps(ctx context.Context, done map[plan.StepID]bool) error {
	results := make(chan stepResult)
	begun := map[plan.StepID]bool{}
	running := 0
	var failure error
	var wg sync.WaitGroup
	defer wg.Wait()
	for {
		if failure == nil && ctx.Err() == nil {
			var next []plan.Step
			next, failure = r.nextSteps(ctx, done, begun)
			for _, s := range next {
				running++
				wg.Go(func() { results <- stepResult{s, r.runStep(ctx, s)} })
			}
		}
		if running == 0 {
			if failure == nil && ctx.Err() != nil {
				failure = i18n.Errorf("interrupted: %w", ctx.Err())
			}
			if ctx.Err() != nil {
				r.cleanUp(ctx, done, begun)
			}
			var stopped *Stopped
			if errors.As(failure, &stopped) && ctx.Err() == nil && r.plan.OnlyStarts() && r.undoStops(ctx, done, begun) {
				stopped.advice = i18n.Textf("what the plan had stopped runs again: fix the cause, then run `salvor recover`")
			}
			return errors.Join(failure, r.checkUndoComplete(failure))
		}
		result := <-results
		running--
		switch {
		case result.err == nil:
			done[result.step.ID] = true
		case failure != nil: // only the first failure is reported
		case ctx.Err() == nil && r.checkSkippable(result.step, done, result.err) == nil:
			r.skipped[result.step.ID] = result.err
		case ctx.Err() == nil && r.exitedOnOwnData(ctx, done):
			failure = &Stopped{Case: r.Case.Dir, Step: result.step.ID, Host: result.step.Host, Err: result.err,
				advice: i18n.Textf("a member exited after it was started: run `salvor recover` to diagnose it again, and to replace it if its data is at fault")}
		default:
			failure = r.stopped(result.step, result.err)
		}
	}
}

// nextSteps returns the steps to start now. It skips those that cannot be attempted, if the plan can do
// without them.
func (r *Runner) nextSteps(ctx context.Context, done, begun map[plan.StepID]bool) ([]plan.Step, error) {
	var out []plan.Step
	for again := true; again; {
		again = false
		for _, s := range r.ready(done, begun) {
			begun[s.ID] = true
			s = r.adapted(s)
			why := r.checkAttemptable(s)
			if why == nil {
				out = append(out, s)
				continue
			}
			again = true
			if err := r.checkSkippable(s, done, why); err != nil {
				return nil, r.stopped(s, err)
			}
			r.skipped[s.ID] = why
			r.notify(Update{Step: s, Event: casefile.EventSkipped, Err: why})
			e := casefile.Entry{Plan: r.plan.ID, Event: casefile.EventSkipped, Step: s.ID, Host: s.Host}
			e.Note, e.NoteText = i18n.Record(i18n.ErrorText(why))
			if err := r.journal.write(ctx, e); err != nil {
				return nil, err
			}
		}
	}
	return out, nil
}

// stopped returns the error that ends the run at a step. It names the host that was unreachable, if any.
func (r *Runner) stopped(s plan.Step, err error) error {
	host := s.Host
	var away unreachableError
	if errors.As(err, &away) {
		host = away.host
	}
	stopped := &Stopped{Case: r.Case.Dir, IsUndo: r.plan.Undoes != "", Step: s.ID, Host: host, Err: err}
	if !stopped.IsUndo {
		stopped.advice = r.plan.Task.Advice(r.Case.Dir)
	}
	if joining := slices.IndexFunc(r.plan.Steps, func(x plan.Step) bool { return x.ID.Kind() == action.KindAddLearner }); joining >= 0 && r.plan.ServesFirst() {
		if _, later := (plan.Plan{Steps: r.plan.Steps[joining:]}).Step(s.ID); later {
			stopped.advice = i18n.Textf("the new cluster already accepts writes, which a rollback would discard: fix the cause, then run `salvor case resume %s`", cmdline.QuoteShell(r.Case.Dir))
		}
	}
	return stopped
}

// checkUndoComplete returns an error if a rollback or cleanup finished without some of its steps,
// because no verification follows that would report them.
func (r *Runner) checkUndoComplete(failure error) error {
	if r.plan.Undoes == "" || failure != nil {
		return nil
	}
	for _, s := range r.plan.Steps {
		if why := r.skipped[s.ID]; why != nil {
			return r.stopped(s, i18n.Errorf("all other steps are done, but this one is not: %w", why))
		}
	}
	return nil
}

// ready returns, in plan order, the steps whose dependencies are all done or skipped. It checks
// indirect dependencies too, because a resume may have to repeat a step whose successors are done.
func (sc *schedule) ready(done, begun map[plan.StepID]bool) []plan.Step {
	var out []plan.Step
	settled := map[plan.StepID]bool{}
	for _, s := range sc.plan.Steps { // a step comes after its dependencies
		needsSettled := true
		for _, n := range s.Needs {
			needsSettled = needsSettled && settled[n]
		}
		settled[s.ID] = needsSettled && (done[s.ID] || sc.skipped[s.ID] != nil)
		if needsSettled && !done[s.ID] && !begun[s.ID] {
			out = append(out, s)
		}
	}
	return out
}

func (r *Runner) notify(u Update) {
	if r.OnUpdate != nil {
		r.OnUpdate(u)
	}
}

func (r *Runner) reachPoint(p Point, id plan.StepID) {
	if r.OnPoint != nil {
		r.OnPoint(p, id)
	}
}
